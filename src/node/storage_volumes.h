// Sets up a pod's claim, ephemeral and nfs volumes. The runtime mounts the directory of a
// local-path, local or hostPath volume straight into the container, so only NFS needs a mount on
// the host.
//
// Threads: any but an event loop or a shared pool, one call at a time for a pod; blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "node/pod_fields.h"

namespace skiff::node {

// Returns the host path that containers mount. For a simulated pod, only checks that the claim is
// bound. Safe to repeat.
absl::StatusOr<std::string> SetUpStorageVolume(const corev1::Pod& pod, const corev1::Volume& volume,
                                               const PodPlaces& places,
                                               const References& references);

// Returns the directory of a node's local-path volumes.
std::string LocalPathDir(const std::string& state_dir);

}  // namespace skiff::node
