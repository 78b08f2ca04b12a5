// A shared bottom layer for overlays, with the mount points that nearly every container needs.
// Without it each container creates about ten directories and files in its upper layer, and the
// node deletes them again.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "runtime/linux/mounts.h"

namespace skiff::runtime {

// Returns a layer below `cache_dir`, created if need be, that holds /proc, /sys, /dev and the usual
// targets among `mounts`, and nothing else. Returns "" if it cannot be created; the container then
// creates its own mount points, as it does for all other targets.
std::string MountPointLayer(const std::string& cache_dir, const std::vector<PlannedMount>& mounts);

inline constexpr const char* kDefaultTerminationPath = "/dev/termination-log";

// Returns a layer to put over the host's /dev, with a mount point for kDefaultTerminationPath, or
// "" if it cannot be created.
std::string HostDeviceLayer(const std::string& cache_dir);

}  // namespace skiff::runtime
