// Whom to remove from a node so that a more important pod has room there, as Kubernetes'
// DefaultPreemption judges it. NodeTable::FindVictims looks for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/pod_info.h"

namespace skiff::scheduler {

struct Victims {
  size_t row = 0;                    // Of their node in the node table.
  std::vector<const PodInfo*> pods;  // The most important first; at least one.
  int violations = 0;                // So many go though a disruption budget forbids it.
};

// Returns the pod's status.startTime in Unix seconds, or the largest value if it has not started.
int64_t StartSeconds(const PodInfo& pod);

}  // namespace skiff::scheduler
