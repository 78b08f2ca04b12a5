// The dashboard as a client of an OIDC provider: the authorization code flow with PKCE (OpenID
// Connect Core 1.0, section 3.1; RFC 7636), refresh and revocation.
//
// Errors: kUnauthenticated, the provider refuses or its token is not acceptable; kUnavailable, a
// later attempt may succeed.
//
// Threads: the loop, where the callbacks run too, possibly within the call. Stop from any other.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "base/executor.h"
#include "http/async_client.h"

namespace skiff::dashboard {

struct OidcOptions {
  std::string issuer_url;  // Empty: login links are used instead.
  std::string client_id;
  std::string client_secret;  // Empty for a public client.
  std::string ca_pem;         // Empty: the host's trust store.
  std::vector<std::string> scopes;
};

struct OidcTokens {
  std::string id_token;
  std::string refresh_token;  // May be empty.
  std::string subject;
  std::string nonce;
  absl::Time expires;
};

// The values that tie one sign-in together.
struct OidcAttempt {
  std::string state;
  std::string nonce;
  std::string verifier;
};

class OidcProvider {
 public:
  template <typename T>
  using Done = std::function<void(const absl::StatusOr<T>&)>;

  OidcProvider(OidcOptions options, std::string redirect_url, Executor* loop);

  const std::string& issuer() const { return options_.issuer_url; }

  void AuthorizationUrl(const OidcAttempt& attempt, const Done<std::string>& done);
  void Redeem(const std::string& code, const OidcAttempt& attempt, const Done<OidcTokens>& done);
  void Refresh(const OidcTokens& old, const Done<OidcTokens>& done);
  // Does nothing if the provider has no revocation endpoint (RFC 7009).
  void Revoke(const std::string& refresh_token);
  void Stop() { client_.Stop(); }

 private:
  void Send(http::ClientRequest request, const Done<http::ClientResponse>& done);
  void Discover(const std::function<void(const absl::Status&)>& done);
  http::ClientRequest FormRequest(absl::string_view endpoint, http::HeaderList fields) const;
  void RequestTokens(const http::HeaderList& fields, const Done<OidcTokens>& done);
  absl::StatusOr<OidcTokens> TokensOf(const absl::StatusOr<http::ClientResponse>& response) const;

  const OidcOptions options_;
  const std::string redirect_url_;
  Executor* const loop_;
  api::JsonValue discovery_;
  absl::Status discovery_status_;
  absl::Duration discovery_until_ = -absl::InfiniteDuration();  // On the monotonic clock.
  int pending_ = 0;
  http::AsyncClient client_{{.proxy_from_environment = true, .user_agent = "skiff-dashboard"}};
};

}  // namespace skiff::dashboard
