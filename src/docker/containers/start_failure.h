// Decides when a start has failed, and explains why.
//
// Threads: any but the loop's.
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "docker/containers/container.h"
#include "docker/core/context.h"

namespace skiff::docker {

// Returns OK if the process of that run has started. The run must have begun, or the container must
// be unable to run. Pure.
absl::Status ResultOfStart(const Container& container, int run);

// Returns an error if a pod that has started no container after `waited` is not worth waiting for.
// May block.
absl::Status CheckPodProgress(const Context& context, const Container& container,
                              absl::Duration waited);

}  // namespace skiff::docker
