// Turns Settings into the arguments of Cluster::Open and Worker::Open.
//
// Threads: any; pure.
#pragma once

#include "absl/status/statusor.h"
#include "options/option.h"

namespace skiff::options {

// kInvalidArgument: the runtime or the clock is unknown, or an option that was set by name applies
// only to the other role.
absl::StatusOr<ClusterOptions> ClusterOptionsOf(const Settings& settings);
absl::StatusOr<WorkerOptions> WorkerOptionsOf(const Settings& settings);

}  // namespace skiff::options
