// The scheduler's decisions alone, in process and without a store.
#pragma once

#include "bench/bench.h"

namespace skiff::bench {

absl::StatusOr<Result> SchedulerDecisions();

}  // namespace skiff::bench
