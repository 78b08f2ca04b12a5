// The endpoints below /volumes.
//
// Threads: as Part.
#pragma once

#include "absl/status/status.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/volumes/container_mounts.h"
#include "docker/volumes/volume_store.h"

namespace skiff::docker {

class VolumeRoutes final : public Part {
 public:
  VolumeRoutes(const Context& context, Containers* containers)
      : context_(context), store_(context), mounts_(context, containers, &store_) {}

  void AddRoutes(Router* router) override;
  absl::Status AddDiskUsage(Json* reply) override;

 private:
  absl::Status List(Exchange& exchange);
  absl::Status Inspect(Exchange& exchange);
  absl::Status Create(Exchange& exchange);
  absl::Status Remove(Exchange& exchange);
  absl::Status Prune(Exchange& exchange);

  Json Describe(const Volume& volume) const;
  // The bytes in its files; 0 if it has no directory here, and -1 if the size is unknown.
  int64_t SizeOf(const Volume& volume) const;

  const Context& context_;
  VolumeStore store_;
  ContainerMounts mounts_;
};

}  // namespace skiff::docker
