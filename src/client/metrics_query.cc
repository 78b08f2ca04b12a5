#include "client/metrics_query.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "base/fnv1a.h"
#include "base/percent_encode.h"

namespace skiff::client {

std::string MetricsQuery::Target() const {
  std::string out = absl::StrCat("/apis/", api->group, "/", api->version);
  const auto part = [&out](absl::string_view text) {
    if (!text.empty()) absl::StrAppend(&out, "/", PercentEncode(text, "-._*:"));
  };
  char separator = '?';
  const auto parameter = [&](absl::string_view key, absl::string_view value) {
    if (value.empty()) return;
    out += std::exchange(separator, '&');
    absl::StrAppend(&out, key, "=", PercentEncode(value, "-._"));
  };
  const bool custom = api == &kCustomMetricsApi;
  if (!name_space.empty()) part("namespaces");
  part(name_space);
  if (custom && resource == "namespaces") {
    part("metrics");
  } else {
    part(resource);
    part(custom && name.empty() ? "*" : name);
  }
  part(metric);
  parameter("labelSelector", label_selector);
  parameter("fieldSelector", field_selector);
  parameter(custom ? "metricLabelSelector" : "labelSelector", metric_label_selector);
  return out;
}

std::unique_ptr<corev1::ConfigMap> ToConfigMap(const PublishedSeries& series,
                                               const std::string& name_space) {
  const std::string identity =
      absl::StrCat(series.metric, "/", series.resource, "/", series.object_name, "/",
                   api::LabelSelector::FromMap(series.labels).ToString());
  auto out = std::make_unique<corev1::ConfigMap>();
  metav1::ObjectMeta* meta = out->mutable_metadata();
  meta->set_name(absl::StrCat("metric-", absl::Hex(Fnv1a(identity), absl::kZeroPad16)));
  meta->set_namespace_(name_space);
  *meta->mutable_labels() = series.labels;
  (*meta->mutable_labels())[kPublishedMetricLabel] = "true";
  auto& data = *out->mutable_data();
  data["metric"] = series.metric;
  data["value"] = series.value.ToString();
  if (!series.resource.empty()) {
    data["object"] = absl::StrCat(series.resource, "/", series.object_name);
  }
  return out;
}

std::optional<PublishedSeries> SeriesOf(const corev1::ConfigMap& config_map) {
  if (config_map.metadata().labels().count(kPublishedMetricLabel) == 0) return std::nullopt;
  const auto entry = [&data = config_map.data()](const char* key) {
    const auto found = data.find(key);
    return found == data.end() ? std::string() : found->second;
  };
  const auto value = api::Quantity::Parse(entry("value"));
  if (!value.ok()) return std::nullopt;
  PublishedSeries out;
  out.metric = entry("metric");
  out.value = *value;
  out.labels = config_map.metadata().labels();
  out.labels.erase(kPublishedMetricLabel);
  const std::string object = entry("object");
  out.resource = object.substr(0, object.find('/'));
  if (out.resource.size() < object.size()) out.object_name = object.substr(out.resource.size() + 1);
  return out;
}

std::optional<api::Quantity> MetricQuantity(double value) {
  constexpr double kLargestMetric = 9e15;  // Its thousandths fit in 64 bits.
  if (std::isnan(value) || std::abs(value) > kLargestMetric) return std::nullopt;
  return api::Quantity::FromMilli(std::llround(value * 1000));
}

}  // namespace skiff::client
