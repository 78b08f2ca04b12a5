// The scheduled backups of a cluster, if the option `backup_config` is set. Start only reads the
// configuration, so that a wrong one is reported before the cluster stores anything.
//
// Threads: as Component. After Start, any thread may use get().
#pragma once

#include <memory>

#include "operations/backups/backups.h"
#include "server/components/node_components.h"

namespace skiff::operations {

class BackupsComponent final : public Component {
 public:
  BackupsComponent(server::ServerContext& context, const server::FilesComponent& files)
      : context_(context), files_(files) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& /*why*/) override { StopSchedule(); }

  absl::Status StartSchedule(const server::Foundation& base,
                             const server::ControlPlaneComponent& plane,
                             const server::NodesComponent& nodes, blobs::BackupAccess* blobs);
  // Cancels a running backup, and waits for its post-hooks. It may be called again.
  void StopSchedule() {
    if (backups_ != nullptr) backups_->Stop();
  }

  // Null without the option.
  Backups* get() const { return backups_.get(); }

 private:
  server::ServerContext& context_;
  const server::FilesComponent& files_;
  std::shared_ptr<Backups> backups_;
};

}  // namespace skiff::operations
