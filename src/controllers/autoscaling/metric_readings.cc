#include "controllers/autoscaling/metric_readings.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/status.h"

namespace skiff::controllers {
namespace {

std::optional<double> MetricMillis(const api::JsonValue* owner, absl::string_view member) {
  if (owner == nullptr) return std::nullopt;
  const auto quantity = api::Quantity::Parse(owner->TextOf(member));
  return quantity.ok() ? std::optional(static_cast<double>(quantity->MilliValue())) : std::nullopt;
}

// Adds one PodMetrics. A pod counts as missing unless every container in question has a value.
void AddPodUsage(const autoscalingv2::MetricSpec& metric, const api::JsonValue& item,
                 MetricReading* reading) {
  const bool whole_pod = metric.type() == "Resource";
  const std::string& resource =
      whole_pod ? metric.resource().name() : metric.container_resource().name();
  const api::JsonValue* const metadata = item.Find("metadata");
  const api::JsonValue* const containers = item.Find("containers");
  if (metadata == nullptr || containers == nullptr) return;
  PodReading pod;
  bool found = false;
  for (const api::JsonValue& container : containers->items()) {
    if (!whole_pod && container.TextOf("name") != metric.container_resource().container()) continue;
    const std::optional<double> millis = MetricMillis(container.Find("usage"), resource);
    if (!millis) return;
    pod.millis += *millis;
    found = true;
  }
  pod.time = api::ParseTime(item.TextOf("timestamp")).value_or(absl::UnixEpoch());
  if (!absl::ParseDuration(item.TextOf("window"), &pod.window)) pod.window = absl::ZeroDuration();
  if (found) reading->pods[metadata->TextOf("name")] = pod;
}

}  // namespace

const autoscalingv2::MetricIdentifier* IdentifierOf(const autoscalingv2::MetricSpec& metric) {
  if (metric.type() == "Pods") return &metric.pods().metric();
  if (metric.type() == "Object") return &metric.object().metric();
  return metric.type() == "External" ? &metric.external().metric() : nullptr;
}

absl::StatusOr<client::MetricsQuery> QueryFor(const autoscalingv2::MetricSpec& metric,
                                              const std::string& name_space,
                                              const std::string& pod_selector,
                                              const std::string& described_resource) {
  client::MetricsQuery query;
  query.name_space = name_space;
  if (const autoscalingv2::MetricIdentifier* identifier = IdentifierOf(metric)) {
    SKIFF_ASSIGN_OR_RETURN(const auto selector,
                           api::LabelSelector::FromProto(identifier->selector()));
    query.api = &client::kCustomMetricsApi;
    query.metric = identifier->name();
    query.metric_label_selector = selector.ToString();
  }
  if (metric.type() == "External") {
    query.api = &client::kExternalMetricsApi;
  } else if (metric.type() == "Object") {
    const autoscalingv2::CrossVersionObjectReference& object = metric.object().described_object();
    if (described_resource.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "no matches for kind \"", object.kind(), "\" in version \"", object.api_version(), "\""));
    }
    query.resource = described_resource;
    // An autoscaler can read the metrics of its own namespace only.
    query.name = described_resource == "namespaces" ? name_space : object.name();
  } else {
    query.resource = "pods";
    query.label_selector = pod_selector;
  }
  return query;
}

absl::StatusOr<MetricReading> DecodeReading(const autoscalingv2::MetricSpec& metric,
                                            absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue list, api::JsonValue::Parse(json));
  const api::JsonValue* const items = list.Find("items");
  if (items == nullptr) return absl::InvalidArgumentError("the response is not a list of metrics");
  MetricReading out;
  bool found = false;
  for (const api::JsonValue& item : items->items()) {
    if (IdentifierOf(metric) == nullptr) {
      AddPodUsage(metric, item, &out);
      continue;
    }
    const std::optional<double> millis = MetricMillis(&item, "value");
    if (!millis) return absl::InvalidArgumentError("a metric's value is not a quantity");
    if (metric.type() != "Pods") {
      out.millis += *millis;
      found = true;
    } else if (const api::JsonValue* pod = item.Find("describedObject")) {
      out.pods[pod->TextOf("name")].millis = *millis;
    }
  }
  if (found || !out.pods.empty()) return out;
  return absl::NotFoundError("no metrics returned from the metrics API");
}

}  // namespace skiff::controllers
