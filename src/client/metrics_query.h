// A read of one of the three metrics APIs, and the stored form of a published metric.
//
// Threads: any; these are plain values.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/quantity.h"
#include "api/selector.h"

namespace skiff::client {

struct MetricsApi {
  absl::string_view group;
  absl::string_view version;
};
inline constexpr MetricsApi kResourceMetricsApi = {"metrics.k8s.io", "v1beta1"};
inline constexpr MetricsApi kCustomMetricsApi = {"custom.metrics.k8s.io", "v1beta2"};
inline constexpr MetricsApi kExternalMetricsApi = {"external.metrics.k8s.io", "v1beta1"};

// The fields are the parts of the request's path and query; those that an API lacks are empty.
struct MetricsQuery {
  const MetricsApi* api = &kResourceMetricsApi;
  std::string name_space;
  std::string resource;  // "pods", "nodes", "deployments.apps", "namespaces"
  std::string name;      // Empty: every object that the selectors match.
  std::string metric;
  std::string label_selector;         // Selects objects.
  std::string field_selector;         // Selects objects.
  std::string metric_label_selector;  // Selects series.

  // Returns the path and query of the HTTP request.
  std::string Target() const;
};

// Receives the response body in JSON. It is called at most once, on any thread, possibly before the
// query returns; it is dropped if the cluster closes first.
using MetricsCallback = std::function<void(absl::StatusOr<std::string>)>;
using QueryMetrics = std::function<void(const MetricsQuery&, MetricsCallback)>;

// A published series is a ConfigMap with this label. Its other labels are those of the series.
inline constexpr char kPublishedMetricLabel[] = "skiff.dev/published-metric";

struct PublishedSeries {
  std::string metric;
  api::Quantity value;
  api::LabelSelector::Labels labels;
  // The described object, "deployments.apps" and "web". Both are empty for an External metric.
  std::string resource;
  std::string object_name;
};

// The ConfigMap's name follows from everything but the value.
std::unique_ptr<corev1::ConfigMap> ToConfigMap(const PublishedSeries& series,
                                               const std::string& name_space);
// Returns nothing if the ConfigMap lacks the label or has no valid value.
std::optional<PublishedSeries> SeriesOf(const corev1::ConfigMap& config_map);

// Rounds to thousandths. Returns nothing for NaN and for magnitudes above 9e15.
std::optional<api::Quantity> MetricQuantity(double value);

}  // namespace skiff::client
