// Makes a pod's emptyDirs and local block devices available in KUBELET_DIR/pods/UID, where CSI
// drivers, backup agents and log shippers expect them.
//
// VOLUMES_DIR/NAME is always a valid path of an emptyDir. While the node has no kubelet directory
// (host_paths.h), a volume is only registered in VOLUMES_DIR/..kubelet. Afterwards, a plain
// directory moves to the kubelet's path and leaves a symbolic link, which does not affect running
// containers. A tmpfs, or a directory on another file system, gets a bind mount there instead.
//
// Threads: any but an event loop; calls block on the disk. All are safe to repeat after a crash.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// The emptyDir must exist.
absl::Status ExposeEmptyDir(const PodPlaces& places, const std::string& name);
// `name` is that of the PersistentVolume, and `device` its path on the host.
absl::Status ExposeLocalDevice(const PodPlaces& places, const std::string& name,
                               const std::string& device);
// Exposes the volumes that any pod has registered before the kubelet directory was first used.
absl::Status ExposeRegisteredVolumes(const HostPaths& paths);

// Removes a pod's volumes from the kubelet directory, with the files of those that have moved.
absl::Status RemoveExposedVolumes(const std::string& volumes_dir);
// The same for KUBELET_DIR/pods/UID, when no node runs. CSI volumes are not touched.
absl::Status CleanKubeletPodDir(const std::string& pod_dir);

}  // namespace skiff::node
