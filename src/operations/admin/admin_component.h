// Serves the admin socket (admin.h) of a member, and of a cluster with a listener or backups.
//
// Threads: as Component.
#pragma once

#include <memory>

#include "operations/admin/admin.h"
#include "operations/backups/backups_component.h"

namespace skiff::operations {

class AdminComponent final : public Component {
 public:
  AdminComponent(server::Foundation base, const server::ControlPlaneComponent& plane,
                 const BackupsComponent& backups)
      : base_(base), plane_(plane), backups_(backups) {}

  absl::Status Start() override;
  // Closes the socket, and waits for the requests under way. It may be called again.
  absl::Status Stop(const StopRequest& request) override;
  void Release() override {
    if (loop_ != nullptr) loop_->Stop();
  }

  // Its tasks may block on disk. Null if no socket is served.
  Executor* loop() const { return loop_.get(); }

 private:
  const server::Foundation base_;
  const server::ControlPlaneComponent& plane_;
  const BackupsComponent& backups_;
  std::unique_ptr<UvExecutor> loop_;
  std::unique_ptr<Admin> admin_;
};

}  // namespace skiff::operations
