// WorkloadCalls' list of sandboxes.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "sdk/sandboxes/sandbox_stop.h"
#include "sdk/workload_calls.h"

namespace skiff::sdk {

absl::StatusOr<std::vector<SandboxInfo>> WorkloadCalls::ListSandboxes(
    const std::string& label_selector, const std::string& name_space) {
  const ListQuery query{
      "pods", name_space.empty() ? "default" : name_space,
      absl::StrCat(kSandboxLabel, label_selector.empty() ? "" : ",", label_selector), ""};
  return With([&](const OpenParts& parts) -> absl::StatusOr<std::vector<SandboxInfo>> {
    SKIFF_RETURN_IF_ERROR(FinishInterruptedStops(*this, query.name_space));
    SKIFF_ASSIGN_OR_RETURN(const client::ListResult pods, parts.objects.List(query));
    std::vector<SandboxInfo> sandboxes;
    for (const api::ObjectPtr& pod : pods.items) {
      sandboxes.push_back(InfoOfSandbox(pod->As<corev1::Pod>()));
    }
    std::sort(sandboxes.begin(), sandboxes.end(),
              [](const SandboxInfo& a, const SandboxInfo& b) { return a.name < b.name; });
    return sandboxes;
  });
}

}  // namespace skiff::sdk
