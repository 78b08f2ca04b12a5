// The file system that holds a strict pod to its ephemeral-storage limit. It is mounted in the
// pod's volumes directory, and has everything on the node's disk that the pod's containers can
// write: their own files, emptyDir volumes, and /etc/hosts with its like.
//
// Threads: any, one call at a time for a pod; calls block on the disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/thread.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// Returns the size of the pod's file system, or 0 if it asks for none. Pure.
int64_t PodDiskBytes(const corev1::Pod& pod);

class SpareDisk;

// Mounts the spare as the pod's file system, or else begins to create one on another thread, which
// the result joins; the arguments must outlive that. Null if there is nothing to wait for. A
// failure is left to MakeScratchDir, which tries again.
std::unique_ptr<TaskThread> MountPodDiskAhead(const corev1::Pod& pod, const PodPlaces& places,
                                              SpareDisk* spare);

// Returns the directory on the pod's file system for the files of one container, after removing
// those of its earlier attempts. Mounts the file system if necessary. Empty if the pod has none.
absl::StatusOr<std::string> MakeScratchDir(const corev1::Pod& pod, const PodPlaces& places,
                                           const std::string& container, int attempt);

// Returns where an entry of the pod's volumes directory must be created. After MakeScratchDir has
// mounted a file system, that is a path on it, and `path` becomes a link to there.
absl::StatusOr<std::string> PlaceOnPodDisk(const corev1::Pod& pod, const PodPlaces& places,
                                           const std::string& path);

// Empties and unmounts the file system, if the volumes directory has one.
absl::Status RemovePodDisk(const std::string& volumes_dir);

}  // namespace skiff::node
