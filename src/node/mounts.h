// Operations on mounts that stay safe when a network file system does not respond.
//
// Threads: any but an event loop; calls block for some seconds at most.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace skiff::node {

// Checks that `path` is a directory and that its file system responds.
absl::Status CheckDirectoryResponds(const std::string& path);

// Detaches every mount at or below `dir`, bind mounts included. The mounted data is not touched.
absl::Status UnmountBelow(const std::string& dir);

}  // namespace skiff::node
