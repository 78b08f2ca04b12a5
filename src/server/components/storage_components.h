// The components that open a server's files and read the settings of its cluster.
//
// Threads: as Component. After Start, any thread may use the accessors.
#pragma once

#include <memory>
#include <string>

#include "api/cluster_network.h"
#include "apiserver/audit/audit_log.h"
#include "base/component.h"
#include "datadir/home.h"
#include "server/components/server_context.h"
#include "server/membership/datastore.h"
#include "store/secret_keys.h"

namespace skiff::server {

// The encryption keys, the audit log and the data directory. Release removes a temporary one.
class FilesComponent final : public Component {
 public:
  explicit FilesComponent(ServerContext& context) : context_(context) {}

  absl::Status Start() override;
  void Release() override { home_.reset(); }

  // Valid until Release.
  const datadir::Home& home() const { return *home_; }
  // The data directory as the caller spelled it; also valid after Release.
  const std::string& given_path() const { return given_path_; }
  const store::SecretKeys& keys() const { return keys_; }
  // Null without the option.
  const std::shared_ptr<apiserver::AuditLog>& audit_log() const { return audit_log_; }

 private:
  ServerContext& context_;
  store::SecretKeys keys_;
  std::shared_ptr<apiserver::AuditLog> audit_log_;
  std::unique_ptr<datadir::Home> home_;
  std::string given_path_;
};

// The settings that are fixed when a cluster is created. They come from the data directory, or
// from the datastore, which this component joins.
class SettingsComponent final : public Component {
 public:
  SettingsComponent(ServerContext& context, const FilesComponent& files)
      : context_(context), files_(files) {}

  absl::Status Start() override;
  void Release() override { datastore_.reset(); }

  const api::ClusterNetwork& network() const { return network_; }
  // Null with the embedded store.
  const Datastore* datastore() const { return datastore_.get(); }

 private:
  ServerContext& context_;
  const FilesComponent& files_;
  api::ClusterNetwork network_;
  std::unique_ptr<Datastore> datastore_;
};

}  // namespace skiff::server
