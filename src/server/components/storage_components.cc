#include "server/components/storage_components.h"

#include "base/status.h"
#include "datadir/data_dir_mount.h"
#include "server/membership/network_settings.h"

namespace skiff::server {

absl::Status FilesComponent::Start() {
  const ClusterOptions& options = context_.options;
  SKIFF_ASSIGN_OR_RETURN(keys_, store::SecretKeys::Load(options.encryption_key_file));
  if (const AuditOptions& audit = options.audit; !audit.log_path.empty()) {
    SKIFF_ASSIGN_OR_RETURN(audit_log_, apiserver::AuditLog::Open(
                                           {audit.policy_file, audit.log_path,
                                            int64_t{audit.max_megabytes} << 20, audit.max_backups},
                                           context_.Log("audit")));
  }
  SKIFF_ASSIGN_OR_RETURN(home_, datadir::Home::Open(options.data_dir));
  given_path_ = home_->given_path();
  return absl::OkStatus();
}

absl::Status SettingsComponent::Start() {
  const datadir::Home& home = files_.home();
  if (!home.temporary()) datadir::RecordDataDirMount(home.path(), context_.Log("cluster"));
  if (context_.options.datastore.endpoints.empty()) {
    SKIFF_ASSIGN_OR_RETURN(network_, ResolveNetwork(context_.options, home.path()));
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(datastore_, Datastore::Join(context_.options, home.path(), files_.keys()));
  network_ = datastore_->network();
  return absl::OkStatus();
}

}  // namespace skiff::server
