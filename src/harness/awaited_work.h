// Finds what a client may be waiting for that needs only time: the end of a simulated container, a
// probe, a back-off, a deadline. Each object counts for a limited time, and repeated runs of a
// CronJob do not count, so a clock that follows the result comes to rest.
//
// Threads: any; a pure function.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "node/config/pod_rules.h"
#include "store/store.h"

namespace skiff::harness {

struct SimulatedNodes {
  std::set<std::string> live;
  std::map<std::string, absl::Time> lost;  // Killed or partitioned, and since when.
};

struct AwaitedWork {
  absl::Time next = absl::InfiniteFuture();  // When to look again; infinite if nothing is awaited.
  uint64_t signature = 0;                    // Changes when the work enters another stage.
};

// `rules` may be null.
AwaitedWork FindAwaitedWork(const store::Snapshot& snapshot, const SimulatedNodes& nodes,
                            const node::PodRules* rules, absl::Time now);

}  // namespace skiff::harness
