// The C entry point that publishes a metric.
#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"

namespace {

absl::Status ReadMetricLabels(const char* json, std::map<std::string, std::string>* labels) {
  if (json == nullptr) return absl::OkStatus();
  const auto object = skiff::api::JsonValue::Parse(json);
  bool valid = object.ok() && object->is_object();
  if (valid) {
    for (const auto& [key, value] : object->entries()) {
      valid = valid && value.is_string();
      (*labels)[key] = value.text();
    }
  }
  return valid ? absl::OkStatus()
               : absl::InvalidArgumentError("publish metric: labels must map strings to strings");
}

}  // namespace

skiff_code skiff_metric_publish(skiff_cluster* cluster, const char* name, double value,
                                const char* name_space, const char* labels, const char* object,
                                skiff_error** error) {
  namespace capi = skiff::capi;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        capi::Check({capi::Whole(cluster), capi::Text("name", name),
                     capi::OptionalText("name_space", name_space),
                     capi::OptionalText("labels", labels), capi::OptionalText("object", object)}));
    skiff::PublishedMetric metric{
        name, value, capi::NamespaceOf(cluster, name_space), {}, capi::OrEmpty(object)};
    SKIFF_RETURN_IF_ERROR(ReadMetricLabels(labels, &metric.labels));
    return cluster->cluster->PublishMetric(metric);
  });
}
