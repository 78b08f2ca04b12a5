// Compares the upper directory of a container's overlay with its image.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace skiff::runtime {

// Returns the result of ContainerCall::Kind::kListChanges. `layer_dirs` has the lowest first. No
// symbolic link below `upper` is followed.
absl::StatusOr<std::string> ListChangedPaths(const std::vector<std::string>& layer_dirs,
                                             const std::string& upper);

}  // namespace skiff::runtime
