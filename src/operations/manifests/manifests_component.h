// The directory of manifests, if the option `manifest_dir` is set. Start only imports its images,
// which the pods of a restored cluster need as soon as the nodes start.
//
// Threads: as Component.
#pragma once

#include <memory>
#include <string>

#include "operations/manifests/manifest_directory.h"
#include "server/components/objects_component.h"

namespace skiff::operations::manifests {

class ManifestsComponent final : public Component {
 public:
  ManifestsComponent(server::Foundation base, const server::ControlPlaneComponent& plane,
                     const server::ObjectsComponent& objects)
      : base_(base), plane_(plane), objects_(objects) {}

  absl::Status Start() override;
  void Release() override { StopApplying(); }

  // Waits at most `patience` for the first pass.
  absl::Status StartApplying(absl::Duration patience) {
    return directory_ != nullptr ? directory_->Start(patience) : absl::OkStatus();
  }
  void StopApplying() { directory_.reset(); }

 private:
  bool HasLeft(const std::string& server) const;
  absl::Status CallServer(const ServerRequest& request) const;

  const server::Foundation base_;
  const server::ControlPlaneComponent& plane_;
  const server::ObjectsComponent& objects_;
  std::unique_ptr<ManifestDirectory> directory_;
};

}  // namespace skiff::operations::manifests
