// Builds a Dockerfile with buildah, podman or docker, for what Skiff's own builder cannot do.
//
// Threads: one at a time; it blocks.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "skiff/images.h"
#include "worker/nodes/images.h"

namespace skiff::cli {

// Returns the first of the three that is in $PATH, or "".
std::string FindExternalBuilder();

// Builds the image, and loads it into `store` under its one tag. kAborted: the builder has failed.
absl::Status BuildExternally(const std::string& builder, const Dockerfile& settings,
                             runtime::ImageStore* store);

}  // namespace skiff::cli
