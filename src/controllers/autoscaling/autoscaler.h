// One decision of a HorizontalPodAutoscaler: from its target, pods and metric readings to a scale
// write, a status and events.
//
// Threads: any; the function is pure.
#pragma once

#include <vector>

#include "controllers/autoscaling/metric_readings.h"
#include "controllers/autoscaling/scaling_behavior.h"
#include "controllers/plan.h"

namespace skiff::controllers {

struct ScaleTarget {
  api::ObjectPtr object;
  int32_t spec_replicas = 0;
  int32_t status_replicas = 0;
  std::string selector;  // The Scale's status.selector.
};

struct AutoscalerObserved {
  api::ObjectPtr autoscaler;
  absl::StatusOr<ScaleTarget> target;
  std::vector<api::ObjectPtr> pods;  // Those that the target's selector matches.
  // Other autoscalers that control some of those pods.
  std::vector<std::string> rivals;
  std::vector<absl::StatusOr<MetricReading>> readings;  // One for each of spec.metrics.
  ScalingHistory history;
  bool scale_rejected = false;  // The API server has rejected the previous scale writes.
  absl::Time now;
};

struct AutoscalerDecision {
  Plan plan;
  // For the next decision. The caller adds the change once the scale write has succeeded.
  ScalingHistory history;
  int32_t replica_change = 0;
};

AutoscalerDecision ReconcileAutoscaler(const AutoscalerObserved& observed);

}  // namespace skiff::controllers
