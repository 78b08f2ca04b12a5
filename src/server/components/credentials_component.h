// The identity of a server among the members, its certificate authorities, and the signer of
// ServiceAccount tokens.
//
// Threads: as Component. After the cluster has started, any thread may use the accessors.
#pragma once

#include <memory>
#include <optional>

#include "apiserver/rest/server.h"
#include "server/components/storage_components.h"
#include "server/credentials/client_ca.h"
#include "server/membership/member_identity.h"

namespace skiff::server {

class CredentialsComponent final : public Component {
 public:
  CredentialsComponent(ServerContext& context, const FilesComponent& files,
                       const SettingsComponent& settings)
      : context_(context), files_(files), settings_(settings) {}

  absl::Status Start() override;

  // Records that the member has a store, which must be there at every later start.
  absl::Status RecordStoreCreated();

  // Empty unless this server is one member of several, or has a datastore.
  const std::optional<MemberIdentity>& identity() const { return identity_; }
  // Whether the API is served or the cluster is kept on disk. Otherwise authority() is empty and
  // client_ca() is null.
  bool has_authority() const { return !authority_.key_pem.empty(); }
  const TlsIdentity& authority() const { return authority_; }
  const std::shared_ptr<ClientCa>& client_ca() const { return client_ca_; }
  const std::shared_ptr<apiserver::AccountTokens>& tokens() const { return tokens_; }
  // Whether pods can reach the API.
  bool api_in_pods() const { return api_in_pods_; }

 private:
  absl::Status Identify();
  absl::Status OpenAuthority();

  ServerContext& context_;
  const FilesComponent& files_;
  const SettingsComponent& settings_;
  std::optional<MemberIdentity> identity_;
  TlsIdentity authority_;
  std::shared_ptr<ClientCa> client_ca_;
  std::shared_ptr<apiserver::AccountTokens> tokens_;
  bool api_in_pods_ = false;
};

}  // namespace skiff::server
