// The queries that a HorizontalPodAutoscaler's metrics need, and their decoded answers.
//
// Threads: any; the functions are pure.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/metrics_query.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"

namespace skiff::controllers {

struct PodReading {
  double millis = 0;  // Thousandths of the metric's unit.
  absl::Time time;    // With `window`: the interval that a CPU rate covers.
  absl::Duration window;
};

struct MetricReading {
  std::map<std::string, PodReading> pods;  // By name, for Resource, ContainerResource and Pods.
  double millis = 0;                       // For Object and External.
};

// `pod_selector` is the target's. `described_resource` ("deployments.apps") is needed for an Object
// metric. kInvalidArgument: the metric's selector or type is malformed.
absl::StatusOr<client::MetricsQuery> QueryFor(const autoscalingv2::MetricSpec& metric,
                                              const std::string& name_space,
                                              const std::string& pod_selector,
                                              const std::string& described_resource);

// Decodes the answer to that query. kNotFound: it has no value. kInvalidArgument: it is malformed.
absl::StatusOr<MetricReading> DecodeReading(const autoscalingv2::MetricSpec& metric,
                                            absl::string_view json);

// Returns the name of a Pods, Object or External metric; null for the other types.
const autoscalingv2::MetricIdentifier* IdentifierOf(const autoscalingv2::MetricSpec& metric);

}  // namespace skiff::controllers
