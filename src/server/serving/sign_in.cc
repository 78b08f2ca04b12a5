#include "server/serving/sign_in.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "apiserver/auth/oidc_authenticator.h"
#include "apiserver/webhook/service_address.h"
#include "base/read_file.h"
#include "base/rng.h"

namespace skiff::server {
namespace {

// The host's resolver does not know the names of Services.
absl::StatusOr<std::string> ResolveProviderService(const SignInOptions& options,
                                                   const http::UrlOrigin& origin) {
  const std::vector<std::string> labels =
      absl::StrSplit(absl::StripSuffix(origin.host, "." + options.cluster_domain), '.');
  int32_t port = 0;
  if (labels.size() != 3 || labels[2] != "svc" || !absl::SimpleAtoi(origin.port, &port)) return "";
  const std::shared_ptr<const store::Snapshot> state = options.state();
  if (state == nullptr) return absl::UnavailableError("the cluster has no state yet");
  return apiserver::AddressOf({labels[1], labels[0], port}, *state, Rng::FromSystem().Next());
}

}  // namespace

absl::Status ConfigureSignIn(SignInOptions options, const Logger& logger,
                             apiserver::Authenticator* authenticator) {
  const absl::StatusOr<std::string> text = ReadFileContents(options.path);
  absl::StatusOr<apiserver::AuthenticationConfig> config =
      text.ok() ? apiserver::AuthenticationConfig::Parse(*text, options.own_issuer) : text.status();
  if (!config.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("authentication configuration ", options.path,
                                                   ": ", config.status().message()));
  }
  if (config->anonymous_paths) authenticator->RestrictAnonymous(*config->anonymous_paths);
  if (config->issuers.empty()) return absl::OkStatus();
  authenticator->SetOidc(std::make_shared<apiserver::OidcAuthenticator>(
      std::move(config->issuers),
      [options = std::move(options)](const http::UrlOrigin& origin) {
        return ResolveProviderService(options, origin);
      },
      logger));
  return absl::OkStatus();
}

}  // namespace skiff::server
