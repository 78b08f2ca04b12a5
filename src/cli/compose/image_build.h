// Builds the image of a Compose service into the image store.
//
// Threads: one at a time; it blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cli/compose/conversion.h"

namespace skiff::cli::compose {

// Returns the ID of the image in the cluster's data directory, after building it if it is missing
// or `rebuild` is set. Returns "" if the build lacks a file, a base or a feature, no other builder
// is installed, and the image may be pulled instead. `data_dir` may be empty, as for `skiff image`.
absl::StatusOr<std::string> EnsureImage(const Build& build, const std::string& data_dir,
                                        bool rebuild);

}  // namespace skiff::cli::compose
