// A local-path volume with an enforced size: an ext4 file system in the file `disk.img` of the
// volume's directory. The whole file is allocated, so the node's disk is never overcommitted.
//
// Every pod mounts the same loop device, which the kernel detaches after the last unmount. The
// device holds a lock on the file (flock(2)), so that no second device is ever attached to it.
//
// Threads: any but an event loop; calls block on the disk, and on others for the same volume.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace skiff::node {

// Mounts the volume of `dir` at `mount_point`, after creating a file system of `bytes` if there is
// none. Returns the directory that containers mount, which is empty at first. Safe to repeat.
absl::StatusOr<std::string> MountSizedVolume(const std::string& dir, int64_t bytes,
                                             const std::string& mount_point);

// Grows the volume, mounted or not, to `bytes`. OK if it has no file system yet. Safe to repeat.
absl::Status GrowSizedVolume(const std::string& dir, int64_t bytes);

}  // namespace skiff::node
