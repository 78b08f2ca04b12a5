#include "node/probes/image_health_checks.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "api/json_value.h"
#include "api/variable_references.h"
#include "base/status.h"
#include "node/containers/image_settings.h"

namespace skiff::node {
namespace {

// `overridden` is in the unit of the probe, of which `own` has `unit` parts. Zero is the default.
int32_t HealthSetting(const std::string& overridden, const std::string& own, int64_t unit,
                      int32_t otherwise) {
  int64_t value = 0;
  if (!absl::SimpleAtoi(overridden, &value) || value <= 0) {
    if (!absl::SimpleAtoi(own, &value) || value <= 0) return otherwise;
    value = (value - 1) / unit + 1;
  }
  return static_cast<int32_t>(std::min<int64_t>(value, INT32_MAX));
}

// The format and the defaults are those of Docker's image specification.
absl::StatusOr<std::optional<corev1::Probe>> ReadHealthCheck(const runtime::ImageStore& images,
                                                             const std::string& image_id,
                                                             const std::string& annotation) {
  constexpr int64_t kNanoseconds = 1'000'000'000;
  SKIFF_ASSIGN_OR_RETURN(const std::string text, images.ReadConfig(image_id));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue root, api::JsonValue::Parse(text));
  const auto overrides = api::JsonValue::Parse(annotation);
  SKIFF_RETURN_IF_ERROR(Annotate(overrides.status(), api::kImageHealthCheckAnnotation));
  const api::JsonValue* config = root.Find("config");
  const api::JsonValue* check = config == nullptr ? nullptr : config->Find("Healthcheck");
  const api::JsonValue* test = check == nullptr ? nullptr : check->Find("Test");
  if (test == nullptr || test->items().size() < 2 || test->items()[0].text() == "NONE") {
    return std::nullopt;
  }
  std::vector<std::string> words;
  if (test->items()[0].text() == "CMD-SHELL") {
    if (const api::JsonValue* shell = config->Find("Shell")) {
      for (const api::JsonValue& word : shell->items()) words.push_back(word.text());
    }
    if (words.empty()) words = {"/bin/sh", "-c"};
  }
  for (size_t i = 1; i < test->items().size(); ++i) words.push_back(test->items()[i].text());
  corev1::Probe probe;
  for (const std::string& word : words) {
    probe.mutable_handler()->mutable_exec()->add_command(api::EscapeVariableReferences(word));
  }
  probe.set_period_seconds(HealthSetting(overrides->TextOf("periodSeconds"),
                                         check->TextOf("Interval"), kNanoseconds, 30));
  probe.set_timeout_seconds(HealthSetting(overrides->TextOf("timeoutSeconds"),
                                          check->TextOf("Timeout"), kNanoseconds, 30));
  probe.set_failure_threshold(
      HealthSetting(overrides->TextOf("failureThreshold"), check->TextOf("Retries"), 1, 3));
  return probe;
}

}  // namespace

const ImageHealthChecks::Check* ImageHealthChecks::Find(const std::string& uid,
                                                        const PodRecord& pod,
                                                        const runtime::ContainerState& container) {
  const std::string annotation =
      api::PodAnnotation(pod.object->As<corev1::Pod>(), api::kImageHealthCheckAnnotation);
  if (annotation.empty()) return nullptr;
  const runtime::ImageStore* images = ImagesOf(node_.options, *pod.runtime);
  if (images == nullptr) return nullptr;
  const auto [entry, is_new] = checks_[uid].try_emplace(container.image_id, Check{true});
  if (!is_new) return &entry->second;
  pool_->Run([this, loop = node_.loop, alive = node_.alive, images, uid, annotation,
              id = container.image_id] {
    loop->Post([this, alive, uid, id, probe = ReadHealthCheck(*images, id, annotation)] {
      const PodRecordPtr now = *alive ? node_.Find(uid) : nullptr;
      if (now == nullptr || now->object == nullptr) return;
      if (probe.ok()) {
        checks_[uid][id] = {false, *probe};
        return node_.workers.Sync(uid);
      }
      // The container stays unready until the image can be read.
      node_.RecordEvent(
          *now, "Warning", "Unhealthy",
          absl::StrCat("Cannot read the image's HEALTHCHECK: ", probe.status().message()));
      node_.loop->PostAfter(absl::Seconds(10), [this, alive, uid, id] {
        if (!*alive || !checks_.contains(uid)) return;
        checks_[uid].erase(id);
        node_.workers.Sync(uid);
      });
    });
  });
  return &entry->second;
}

}  // namespace skiff::node
