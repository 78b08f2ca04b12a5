// Connects the host program's schedulers to the built-in scheduler's offers.
//
// Threads: any. Callbacks run as CustomScheduler describes.
#pragma once

#include "absl/status/statusor.h"
#include "scheduler/options.h"
#include "skiff/cluster.h"

namespace skiff::extensions {

// Returns the scheduler's options, or kInvalidArgument with the name of the wrong option or custom
// scheduler. In real time each custom scheduler gets a thread; destroying the last copy of the
// result waits for its callback to return.
absl::StatusOr<scheduler::SchedulerOptions> MakeSchedulerOptions(const ClusterOptions& options);

}  // namespace skiff::extensions
