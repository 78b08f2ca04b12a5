// A file system of a fixed size, for code that must not fill the host's disk: ext4 on a loop device
// over a sparse file. The file has no name, so unmounting frees everything, and so does a reboot.
//
// Threads: any; calls block on the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/missing_feature.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

// Returns what this host lacks for MountBoundedDisk, if anything.
std::optional<MissingFeature> MissingBoundedDisks();

// Attaches a free loop device with blocks of 4096 bytes to the image, and stores its path. The
// kernel detaches the image once the returned device is closed and not mounted.
absl::StatusOr<UniqueFd> AttachLoopDevice(const UniqueFd& image, std::string* path);

// Mounts an empty file system on the existing directory. It takes at most `bytes`, but at least
// 1 MiB, of the file system of that directory. The first call for each size runs mke2fs.
absl::Status MountBoundedDisk(const std::string& dir, int64_t bytes);

}  // namespace skiff::runtime
