#include "sdk/sandboxes/pool_pod.h"

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/conditions.h"
#include "api/containers.h"
#include "api/node_fit.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "runtime/linux/head/session_protocol.h"

namespace skiff::sdk {
namespace {

constexpr size_t kLargestPool = 256;
// The sandbox's own limit on its wait is this much longer than the pool's.
constexpr absl::Duration kPoolWaitMargin = absl::Minutes(1);

absl::Status InvalidPool(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("cannot open a sandbox pool: ", why));
}

}  // namespace

absl::StatusOr<corev1::Pod> PodOfPool(const SandboxPoolOptions& options,
                                      const std::string& pool_id) {
  if (options.size < 1 || options.size > kLargestPool) {
    return InvalidPool(absl::StrCat("the size must be from 1 to ", kLargestPool));
  }
  if (options.max_idle < absl::Seconds(1) || options.max_idle > absl::Hours(24)) {
    return InvalidPool("the longest idle time must be from one second to one day");
  }
  if (!options.sandbox.name.empty()) return InvalidPool("its sandboxes cannot be given a name");
  SKIFF_ASSIGN_OR_RETURN(const std::string json,
                         ManifestOfSandbox(options.sandbox, /*portable=*/false));
  corev1::Pod pod;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, &pod));
  corev1::PodSpec* spec = pod.mutable_spec();
  const int64_t wait_seconds = absl::ToInt64Seconds(options.max_idle + kPoolWaitMargin);
  bool has_init = false;
  for (corev1::Container& container : *spec->mutable_containers()) {
    const auto& command = container.command();
    if (container.name() != kSandboxContainer || !IsSandboxInit({command.begin(), command.end()})) {
      continue;
    }
    absl::StrAppend(container.mutable_command(1), ",", wait_seconds);  // See head/init.c.
    has_init = true;
  }
  if (!has_init) return InvalidPool("the pod patch must not replace the container's command");
  if (spec->has_active_deadline_seconds()) {
    spec->set_active_deadline_seconds(
        std::min<int64_t>(spec->active_deadline_seconds(), INT32_MAX - wait_seconds) +
        wait_seconds);
  }
  pod.mutable_metadata()->clear_generate_name();
  (*pod.mutable_metadata()->mutable_labels())[kSandboxPoolLabel] = pool_id;
  return pod;
}

absl::Status CheckNodeOfPooledPod(const corev1::Node& node, const corev1::Pod& pod) {
  const auto unfit = [&node](absl::string_view why) {
    return absl::UnavailableError(absl::StrCat("node ", node.metadata().name(), " ", why));
  };
  const auto tolerates = [&pod](absl::string_view key) {
    return api::Tolerates(pod.spec(), key, "", "NoSchedule");
  };
  if (node.spec().unschedulable() && !tolerates("node.kubernetes.io/unschedulable")) {
    return unfit("is cordoned");
  }
  const auto* ready = api::FindCondition(node.status().conditions(), "Ready");
  if ((ready == nullptr || ready->status() != "True") &&
      !tolerates("node.kubernetes.io/not-ready")) {
    return unfit("is not ready");
  }
  for (const corev1::Taint& taint : node.spec().taints()) {
    if (taint.effect() == "PreferNoSchedule") continue;
    if (api::Tolerates(pod.spec(), taint.key(), taint.value(), taint.effect())) continue;
    return unfit("has the taint " + taint.key());
  }
  return absl::OkStatus();
}

bool EndedUnclaimed(const corev1::Pod& pod) {
  const corev1::ContainerStatus* container = api::FindContainerStatus(pod, kSandboxContainer);
  return pod.metadata().labels().contains(kSandboxPoolLabel) && container != nullptr &&
         container->state().terminated().exit_code() == kUnclaimedExitCode;
}

}  // namespace skiff::sdk
