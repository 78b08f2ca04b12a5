// Operations on mounts that stay safe when a network file system does not respond.
//
// Threads: any but an event loop; calls block for some seconds at most.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace skiff::node {

// Checks that `path` is a directory and that its file system responds.
absl::Status CheckDirectoryResponds(const std::string& path);

// Makes the mount that holds `path` shared, as systemd does with all mounts at boot, so that mounts
// below `path` propagate between the host and containers (mount_namespaces(7)).
absl::Status MakeMountShared(const std::string& path);

// Detaches every mount at or below `dir`, bind mounts included. The mounted data is not touched.
absl::Status UnmountBelow(const std::string& dir);

// Writes the cached data of the file system that is mounted at `path`, and detaches it even if that
// fails. Does nothing if `path` is not a mount point.
absl::Status FlushAndUnmount(const std::string& path);

}  // namespace skiff::node
