// Who a request comes from, by what it shows: a client certificate (its common name is the user,
// its organizations are the groups) or a bearer token, of a file, of a service account or
// of an OIDC provider.
//
// Threads: any; nothing here changes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "apiserver/auth/account_tokens.h"
#include "apiserver/auth/user.h"
#include "base/tls.h"

namespace skiff::apiserver {

class OidcAuthenticator;

class Authenticator {
 public:
  // As AccountTokens::Authenticate. Any thread.
  using Accounts = std::function<absl::StatusOr<TokenOwner>(
      absl::string_view token, const std::vector<std::string>& audiences)>;

  // Returns the user of the session's client certificate, null to reject the certificate, or
  // nullopt to go by the handshake's verification. Any thread.
  using Certificates = std::function<std::optional<UserPtr>(const TlsSession& tls)>;

  // Knows no tokens.
  Authenticator() = default;

  // Of a file of Kubernetes' form, CSV with a line for each token: token, user, uid, and, in quotes
  // if there are several, groups: `31ada4fd,jane,42,"dev,ops"`. Empty lines and those that begin
  // with # are skipped. kInvalidArgument: which line is wrong, and what belongs there; never the
  // token itself.
  static absl::StatusOr<Authenticator> FromTokenFile(absl::string_view text);

  // Whom it asks about tokens that are not of the file.
  void SetAccounts(Accounts accounts) { accounts_ = std::move(accounts); }
  // Sets the audience that names this API server.
  void SetAudience(std::string audience) { audience_ = std::move(audience); }

  void SetCertificates(Certificates certificates) { certificates_ = std::move(certificates); }
  void SetOidc(std::shared_ptr<OidcAuthenticator> oidc) { oidc_ = std::move(oidc); }
  OidcAuthenticator* oidc() const { return oidc_.get(); }  // May be null.
  // Takes requests without credentials only at these paths.
  void RestrictAnonymous(std::set<std::string, std::less<>> paths) {
    anonymous_paths_ = std::move(paths);
  }
  bool AllowsAnonymous(absl::string_view path) const {
    return !anonymous_paths_ || anonymous_paths_->contains(std::string(path));
  }

  // `tls`: null for what came in the clear, which only this machine can do: it is the admin's.
  // `authorization`: that header. A certificate counts where there is no token. Anonymous without
  // either. kUnauthenticated: a token that nobody has, or that is not good any more.
  absl::StatusOr<UserPtr> Authenticate(const TlsSession* tls,
                                       absl::string_view authorization) const;
  // `audiences`: who asks; none: the API, for which alone the tokens of a file are.
  // kUnauthenticated says why not. kUnavailable, here and above: see OidcAuthenticator.
  absl::StatusOr<TokenOwner> FindToken(absl::string_view token,
                                       const std::vector<std::string>& audiences = {}) const;

 private:
  absl::flat_hash_map<std::string, UserPtr> tokens_;  // By HashOfToken.
  Accounts accounts_;
  Certificates certificates_;
  std::shared_ptr<OidcAuthenticator> oidc_;
  std::optional<std::set<std::string, std::less<>>> anonymous_paths_;
  std::string audience_ = kTokenIssuer;
};

}  // namespace skiff::apiserver
