// Stabilization windows, scaling policies and replica bounds of a HorizontalPodAutoscaler.
//
// Threads: any; the functions are pure.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "api/types.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"

namespace skiff::controllers {

inline constexpr absl::Duration kAutoscalerSyncPeriod = absl::Seconds(15);

// What an autoscaler remembers between decisions. It is kept in memory, as in Kubernetes.
struct ScalingHistory {
  struct Entry {
    absl::Time time;
    int32_t replicas = 0;
  };
  std::vector<Entry> recommendations;  // What the metrics asked for, oldest first.
  std::vector<Entry> changes;          // Replicas added (positive) or removed, oldest first.
};

struct ConditionNote {
  std::string reason;
  std::string message;
};

struct BoundedReplicas {
  int32_t replicas = 0;
  ConditionNote able_to_scale;
  bool limited = false;
  ConditionNote scaling_limited;
};

// Records `recommended` in `history`, and returns how far the workload may go from `current` now.
// `current` lies between minReplicas and maxReplicas.
BoundedReplicas ApplyBehavior(const autoscalingv2::HorizontalPodAutoscalerSpec& spec,
                              int32_t current, int32_t recommended, absl::Time now,
                              ScalingHistory* history);

}  // namespace skiff::controllers
