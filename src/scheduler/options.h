// The scheduler's configuration: the default strategy, and schedulers that decide elsewhere.
//
// Threads: plain values.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/object.h"
#include "scheduler/pod_info.h"

namespace skiff::scheduler {

// The values of spec.schedulerName that are built in.
inline constexpr absl::string_view kDefaultSchedulerName = "default-scheduler";
inline constexpr absl::string_view kSpreadSchedulerName = "skiff-spread";
inline constexpr absl::string_view kBinPackSchedulerName = "skiff-binpack";

inline bool IsBuiltInScheduler(absl::string_view name) {
  return name.empty() || name == kDefaultSchedulerName || name == kSpreadSchedulerName ||
         name == kBinPackSchedulerName;
}

// Pending pods and the free resources of the nodes that can take them. It refers to no state of the
// scheduler.
struct ResourceOffer {
  struct Node {
    std::string name;
    std::map<std::string, std::string> labels;
    std::map<std::string, int64_t> free;
  };
  struct Pod {
    api::ObjectPtr object;
    Amounts requests;
    std::vector<size_t> nodes;  // The indexes of the nodes that pass its filters.
  };
  std::vector<Pod> pods;
  std::vector<Node> nodes;
};

struct OfferDecision {
  // Indexes of a pod and of its node, in range and with each pod at most once.
  std::vector<std::pair<size_t, size_t>> accepted;
  std::string decline_reason;
  std::optional<absl::Duration> retry_after;
};

struct ExternalScheduler {
  using Done = std::function<void(absl::StatusOr<OfferDecision>)>;

  std::string name;
  // Called on the scheduler's loop and must not block. It calls `done` once, on any thread, also
  // after the scheduler is gone.
  std::function<void(ResourceOffer offer, Done done)> offer;
};

struct SchedulerOptions {
  Strategy default_strategy = Strategy::kSpread;
  std::vector<ExternalScheduler> external;
};

}  // namespace skiff::scheduler
