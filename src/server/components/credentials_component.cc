#include "server/components/credentials_component.h"

#include "base/status.h"
#include "server/control_plane/api_listen.h"
#include "server/credentials/api_certificates.h"
#include "server/membership/members.h"

namespace skiff::server {

absl::Status CredentialsComponent::Start() {
  const ClusterOptions& options = context_.options;
  SKIFF_RETURN_IF_ERROR(Identify());
  if (options.listen.empty() && options.data_dir.empty()) {
    tokens_ = std::make_shared<apiserver::AccountTokens>(settings_.network().TokenIssuer());
  } else {
    SKIFF_RETURN_IF_ERROR(OpenAuthority());
  }
  if (options.auto_advance) tokens_->UseMachineClock();
  return absl::OkStatus();
}

absl::Status CredentialsComponent::RecordStoreCreated() {
  return identity_ ? BeginLife(&*identity_, files_.home().path()) : absl::OkStatus();
}

absl::Status CredentialsComponent::Identify() {
  if (settings_.datastore() != nullptr) {
    identity_ = settings_.datastore()->identity();
  } else if (const auto& member = context_.options.member) {
    SKIFF_ASSIGN_OR_RETURN(identity_, IdentifyMember(*member, files_.home().path(),
                                                     SystemClock().Now(), context_.Log("members")));
    identity_->network = settings_.network().Encode();
  }
  return absl::OkStatus();
}

// The tokens' key is derived from the authority, so tokens and certificates survive a restart.
absl::Status CredentialsComponent::OpenAuthority() {
  const ClusterOptions& options = context_.options;
  const datadir::Home& home = files_.home();
  const bool derived = identity_ && settings_.datastore() == nullptr;
  // A cluster for one test does not wait for the disk to store an authority that nobody reads.
  const bool stored = !options.test_api || !home.temporary();
  SKIFF_ASSIGN_OR_RETURN(authority_, derived  ? ApiAuthorityOfMembers(identity_->authority)
                                     : stored ? ApiAuthority(home.path())
                                              : MakeAuthority("kubernetes"));
  SKIFF_ASSIGN_OR_RETURN(client_ca_, ClientCa::Open(authority_, home.path()));
  SKIFF_ASSIGN_OR_RETURN(JwtKey key, AccountTokenKey(authority_));
  // Plain HTTP requests have administrator rights, so pods must not reach such a listener.
  if (!options.listen.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const ListenAddress where, ParseListen(options.listen));
    api_in_pods_ = !where.in_the_clear;
  }
  tokens_ = std::make_shared<apiserver::AccountTokens>(
      context_.overrides.token_key.value_or(std::move(key)),
      api_in_pods_ ? authority_.certificate_pem : "",
      context_.overrides.token_issuer.value_or(settings_.network().TokenIssuer()));
  return absl::OkStatus();
}

}  // namespace skiff::server
