// Gives a container's pod its volumes, binds and tmpfs mounts, and reports them.
//
// Threads: as ContainerHooks.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/volumes/mount_request.h"
#include "docker/volumes/volume_store.h"

namespace skiff::docker {

class ContainerMounts final : public ContainerHooks {
 public:
  // The arguments outlive this.
  ContainerMounts(const Context& context, Containers* containers, VolumeStore* volumes);

  absl::Status Configure(const Container& container, corev1::Pod* pod) override;
  void Adopt(const Container& container) override;
  absl::Status BeforeStart(const Container& container) override;
  void AfterExit(const Container& container) override;
  void AfterRemove(const Container& container, bool remove_volumes) override;
  void Inspect(const Container& container, Json* reply) override;
  void Summarize(const Container& container, Json* entry) override { Inspect(container, entry); }
  std::optional<bool> Matches(const Container& container, absl::string_view filter,
                              const std::string& value) override;

 private:
  // Adds the mounts of VolumesFrom and the image's volumes, where the request mounts nothing else.
  absl::Status Complete(MountRequests* requests);
  absl::Status AddBind(const MountRequest& mount, corev1::Pod* pod);
  // Creates the volume if necessary, and stores its name in `mount`.
  absl::Status AddVolume(const Container& container, MountRequest* mount, corev1::Pod* pod);

  const Context& context_;
  Containers* const containers_;
  VolumeStore* const volumes_;
};

}  // namespace skiff::docker
