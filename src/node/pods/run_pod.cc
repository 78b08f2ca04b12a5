#include "node/pods/run_pod.h"

#include "absl/strings/str_cat.h"
#include "api/pod_resources.h"
#include "client/run_data.h"
#include "client/run_protocol.h"

namespace skiff::node {

absl::Duration RunTimeLimit(const corev1::Pod& pod) {
  const auto& annotations = pod.metadata().annotations();
  const auto found = annotations.find(client::kRunTimeoutAnnotation);
  absl::Duration limit;
  const bool given = found != annotations.end() && absl::ParseDuration(found->second, &limit);
  return given ? limit : absl::InfiniteDuration();
}

absl::Time RunDeadline(const corev1::Pod& pod, const std::optional<runtime::PodState>& state) {
  if (!client::IsRunPod(pod.metadata())) return absl::InfiniteFuture();
  const runtime::ContainerState* main = FindContainer(state, pod.spec().containers(0).name());
  const bool runs = main != nullptr && main->phase == runtime::ContainerPhase::kRunning;
  return runs ? main->started_at + RunTimeLimit(pod) : absl::InfiniteFuture();
}

std::optional<Refusal> RunFailure(const corev1::Pod& pod,
                                  const std::optional<runtime::PodState>& state,
                                  const PodMemory& memory, absl::Time now) {
  if (!memory.input_error.empty())
    return Refusal{client::kInputUnavailableReason, memory.input_error};
  if (!client::IsRunPod(pod.metadata())) return std::nullopt;
  if (!memory.output_error.empty()) {
    return Refusal{client::kRunOutputLostReason,
                   "cannot store the outputs: " + memory.output_error};
  }
  const corev1::Container& container = pod.spec().containers(0);
  if (const auto failure = memory.failures.find(container.name());
      failure != memory.failures.end()) {
    const std::string& reason = failure->second.reason;
    if (memory.image_unavailable || reason == "InvalidImageName" || reason == "ErrImageNeverPull") {
      const std::string& image = failure->second.image;
      return Refusal{client::kRunImageReason,
                     absl::StrCat("the image \"", image.empty() ? container.image() : image,
                                  "\" is unavailable: ", reason, ": ", failure->second.message)};
    }
  }
  // The runtime's times decide, so that the result is the same after a restart of the kubelet.
  const runtime::ContainerState* main = FindContainer(state, container.name());
  if (main == nullptr || main->started_at == absl::InfinitePast()) return std::nullopt;
  const absl::Time end = main->phase == runtime::ContainerPhase::kExited ? main->finished_at : now;
  const absl::Duration limit = RunTimeLimit(pod);
  if (end - main->started_at < limit) return std::nullopt;
  return Refusal{client::kRunTimeoutReason,
                 "the command ran longer than its limit of " + absl::FormatDuration(limit)};
}

std::optional<Refusal> InterruptionOf(const corev1::Pod& pod,
                                      const std::optional<runtime::PodState>& state) {
  using runtime::StopCause;
  for (const corev1::Container& container : pod.spec().containers()) {
    const runtime::ContainerState* found = FindContainer(state, container.name());
    const StopCause cause = found == nullptr ? StopCause::kNone : found->stop_cause;
    if (cause == StopCause::kHostShutdown) {
      return Refusal{client::kRunPodLostReason,
                     "the command was interrupted by the shutdown of its node"};
    }
    if (cause == StopCause::kNone || !client::IsRunPod(pod.metadata())) continue;
    if (cause == StopCause::kDiskLimit) {
      return Refusal{
          "Evicted",
          absl::StrCat("Pod ephemeral local storage usage exceeds the total limit of containers ",
                       api::PodLimits(pod.spec())["ephemeral-storage"].ToString(), ". ")};
    }
    if (found->oom_killed) continue;
    return Refusal{client::kRunPodLostReason,
                   "the command was interrupted, as happens when its pod is deleted or its node "
                   "stops or reboots"};
  }
  return std::nullopt;
}

bool StoppedAtDeadline(const corev1::Pod& pod, const std::optional<runtime::PodState>& state) {
  if (!state) return false;
  for (const runtime::ContainerState& container : state->containers) {
    if (container.stop_cause != runtime::StopCause::kTimeLimit) continue;
    const ContainerPtr spec = FindSpec(pod, container.name);
    if (spec != nullptr && spec->restart_policy() != "Always") return true;  // Not a sidecar.
  }
  return false;
}

bool IsPermanentPullError(const absl::Status& error) {
  return absl::IsNotFound(error) || absl::IsPermissionDenied(error) ||
         absl::IsInvalidArgument(error);
}

}  // namespace skiff::node
