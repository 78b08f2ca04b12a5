// DELETE /images/NAME and POST /images/prune. An image that a container uses can lose its names by
// force, but it stays in the store, so that the container can start again.
//
// Threads: a handler's.
#pragma once

#include "absl/status/status.h"
#include "docker/core/context.h"

namespace skiff::docker {

absl::Status ServeImageRemoval(const Context& context, Exchange& exchange);
absl::Status ServeImagePrune(const Context& context, Exchange& exchange);

}  // namespace skiff::docker
