#include "operations/backups/backups_component.h"

#include "base/status.h"

namespace skiff::operations {

absl::Status BackupsComponent::Start() {
  SKIFF_ASSIGN_OR_RETURN(
      backups_, Backups::Open(context_.options, files_.home().path(), context_.Log("backup")));
  return absl::OkStatus();
}

absl::Status BackupsComponent::StartSchedule(const server::Foundation& base,
                                             const server::ControlPlaneComponent& plane,
                                             const server::NodesComponent& nodes,
                                             blobs::BackupAccess* blobs) {
  if (backups_ == nullptr) return absl::OkStatus();
  return backups_->Start({plane.single(), nodes.all(), nodes.local()->images(), base.loops.front(),
                          &context_.metrics, files_.keys(), base.credentials.authority(), blobs});
}

}  // namespace skiff::operations
