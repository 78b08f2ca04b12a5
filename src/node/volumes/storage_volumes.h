// Sets up a pod's claim, ephemeral, csi and nfs volumes. The runtime mounts the directory of a
// local-path, local or hostPath volume straight into the container. NFS and an enforced size need a
// mount on the host, and CSI volumes have been published before (csi/csi_volumes.h).
//
// Threads: any but an event loop or a shared pool, one call at a time for a pod; blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "node/pods/pod_fields.h"
#include "node/volumes/storage_references.h"

namespace skiff::node {

// Returns the host path that containers mount. For a simulated pod, only checks that the claim is
// bound. Safe to repeat.
absl::StatusOr<std::string> SetUpStorageVolume(const corev1::Pod& pod, const corev1::Volume& volume,
                                               const PodPlaces& places,
                                               const References& references);

// Checks that the claim of a volume is bound, and that the pod may use it as it does on this node.
absl::Status CheckClaimIsUsable(const corev1::Pod& pod, const corev1::Volume& volume,
                                const StorageObjects& objects);

// Returns the directory of a node's local-path volumes.
std::string LocalPathDir(const std::string& state_dir);

}  // namespace skiff::node
