// The number of replicas that one metric asks for, by the algorithm that Kubernetes documents.
// Pods that are unready or have no sample can only damp a change, and finished pods do not count.
//
// Threads: any; the function is pure.
#pragma once

#include <vector>

#include "api/object.h"
#include "controllers/autoscaling/metric_readings.h"

namespace skiff::controllers {

struct ScaledWorkload {
  int32_t spec_replicas = 0;
  int32_t status_replicas = 0;
  std::vector<api::ObjectPtr> pods;  // Those that its selector matches.
  // A usage ratio from 1 - tolerance_down to 1 + tolerance_up changes nothing.
  double tolerance_down = 0.1;
  double tolerance_up = 0.1;
};

struct ReplicaProposal {
  int32_t replicas = 0;
  autoscalingv2::MetricStatus status;
  std::string description;  // "cpu resource utilization (percentage of request)"
};

// An error names what is missing, such as the container without a request.
absl::StatusOr<ReplicaProposal> ProposeReplicas(const autoscalingv2::MetricSpec& metric,
                                                const MetricReading& reading,
                                                const ScaledWorkload& workload, absl::Time now);

// Rounds up, and limits the result to the range of a replica count.
int32_t CeilReplicas(double replicas);

}  // namespace skiff::controllers
