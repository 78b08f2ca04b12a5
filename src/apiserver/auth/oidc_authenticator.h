// Authenticates the ID tokens of the issuers in an AuthenticationConfiguration. A thread of its own
// fetches each issuer's keys: at the start, periodically, and when a token matches no key.
//
// Threads: any. Only Stop and the destructor block.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apiserver/auth/authentication_config.h"
#include "apiserver/auth/user.h"
#include "base/log.h"
#include "base/uv_executor.h"
#include "http/async_client.h"

namespace skiff::apiserver {

class OidcAuthenticator {
 public:
  // Returns the "HOST:PORT" of a Service that the URL names, or "" for any other URL.
  using ServiceResolver = std::function<absl::StatusOr<std::string>(const skiff::http::UrlOrigin&)>;

  OidcAuthenticator(std::vector<JwtIssuerConfig> issuers, ServiceResolver resolve, Logger logger);
  ~OidcAuthenticator();

  // nullopt: the token is from none of the issuers. kUnauthenticated says why it is rejected.
  // kUnavailable, a 503 with Retry-After: the decision needs keys that have yet to be fetched.
  std::optional<absl::StatusOr<UserPtr>> Authenticate(absl::string_view token);

  // After kUnavailable: posts `then` to `loop` when the next fetch for that token's issuer has
  // ended, or at once if too many wait. `loop` outlives Stop.
  void AwaitKeys(absl::string_view token, Executor* loop, Executor::Task then);

  // Ends fetching, and releases all who wait. Idempotent.
  void Stop();

 private:
  class Issuer;

  Issuer* FindIssuer(const api::JsonValue& claims) const;

  const ServiceResolver resolve_;
  const Logger logger_;
  UvExecutor loop_{"skiff-oidc"};
  skiff::http::AsyncClient external_{{.proxy_from_environment = true}};
  skiff::http::AsyncClient in_cluster_;
  std::vector<std::unique_ptr<Issuer>> issuers_;
};

}  // namespace skiff::apiserver
