#include "apiserver/metrics/sleep_metrics.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "api/service_sleep.h"

namespace skiff::apiserver {

std::string SleepMetricsText(const store::Snapshot& state) {
  std::string lines;
  state.Scan(store::Prefix(api::ResourceOf<corev1::Service>()), "",
             [&](absl::string_view, const api::ObjectPtr& service) {
               const api::SleepPhase phase = api::SleepPhaseOf(service->As<corev1::Service>());
               if (phase == api::SleepPhase::kNone) return true;
               absl::StrAppend(&lines, "skiff_service_asleep{namespace=\"",
                               service->meta().namespace_(), "\",service=\"",
                               service->meta().name(), "\"} ",
                               phase == api::SleepPhase::kAsleep ? "1\n" : "0\n");
               return true;
             });
  if (lines.empty()) return lines;
  return absl::StrCat(
      "# HELP skiff_service_asleep Whether the workload of a Service with an idle time is asleep\n"
      "# TYPE skiff_service_asleep gauge\n",
      lines);
}

}  // namespace skiff::apiserver
