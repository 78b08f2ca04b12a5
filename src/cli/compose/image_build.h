// Builds the image of a Compose service with buildah, podman or docker, and loads it.
//
// Threads: one at a time; it blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cli/compose/conversion.h"

namespace skiff::cli::compose {

// Returns the ID of the image in the cluster's data directory, after building it if it is missing
// or `rebuild` is set. Without a builder, returns "" if the image may be pulled instead, and
// otherwise kFailedPrecondition. `data_dir` may be empty, as for `skiff image`.
absl::StatusOr<std::string> EnsureImage(const Build& build, const std::string& data_dir,
                                        bool rebuild);

}  // namespace skiff::cli::compose
