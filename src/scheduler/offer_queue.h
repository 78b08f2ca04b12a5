// The scheduler's state for one external scheduler.
//
// Threads: belongs to the scheduler's loop, except OfferInbox.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/mutex.h"
#include "scheduler/options.h"
#include "scheduler/pod_state.h"

namespace skiff::scheduler {

struct OfferQueue {
  ExternalScheduler scheduler;
  std::map<PodState::Position, std::string> waiting;  // Keys of the pods for the next offers.
  Executor::TimerId timer = 0;                        // For OfferDecision::retry_after.

  // The outstanding offer.
  bool busy = false;
  bool outdated = false;                               // The cluster has changed since it was made.
  std::vector<std::pair<std::string, uint64_t>> pods;  // Key and order.
  std::vector<std::string> nodes;
};

// Where decisions are posted. The loop is null once the scheduler has stopped.
struct OfferInbox {
  Mutex mutex;
  Executor* loop ABSL_GUARDED_BY(mutex) = nullptr;
};

}  // namespace skiff::scheduler
