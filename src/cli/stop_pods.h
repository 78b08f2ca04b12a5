// The end of `skiff dev` and `skiff node --stop-pods`: the wait for the pods' grace periods.
//
// Threads: the main one, with SIGINT and SIGTERM blocked in every thread.
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"

namespace skiff::cli {

// Calls `stop_pods`, which is Cluster::StopPods or Worker::StopPods, until the pods have stopped or
// another SIGINT or SIGTERM arrives. Names the remaining pods on standard error.
void StopPodsUntilSignal(absl::FunctionRef<absl::Status(absl::Duration)> stop_pods);

}  // namespace skiff::cli
