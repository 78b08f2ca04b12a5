#include "sdk/sandboxes/idle_wake.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "http/client.h"
#include "sdk/sandboxes/sandbox_control.h"
#include "sdk/sandboxes/sandbox_pause.h"
#include "sdk/sandboxes/sandbox_stop.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

// For a stop that is under way, and the start after it.
constexpr absl::Duration kLongestIdleWake = absl::Minutes(5);
// For a node that cannot be reached, while the pod does not say why.
constexpr absl::Duration kLongestUnexplainedWake = absl::Seconds(2);
constexpr absl::Duration kLongestWakePause = absl::Milliseconds(500);

// Does what the sandbox needs after `refusal`. Returns whether that was expected of an idle one.
absl::StatusOr<bool> StepTowardRunning(Cluster& cluster, SandboxLink& link, const ObjectRef& ref,
                                       const std::string& id, const absl::Status& refusal) {
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod pod, CurrentSandboxPod(cluster, ref, id));
  const absl::Status state = StateOfSandbox(pod);
  if (IsHeldByUser(pod)) return state.ok() ? SandboxPaused() : state;
  if (IsStoppedSandbox(pod) || absl::IsUnavailable(state)) {
    absl::StatusOr<corev1::Pod> resumed = ResumeSandbox(cluster, ref, id, kLongestIdleWake);
    // A client that is slower than the idle timeout finds the sandbox stopped again.
    if (HasStoppedGate(pod) && resumed.status() == state) return true;
    SKIFF_ASSIGN_OR_RETURN(pod, std::move(resumed));
  } else if (!state.ok()) {
    return state;
  }
  if (link.Follow(pod)) return true;
  const std::string reason = ReasonOfSandboxError(refusal);
  if (reason != "SandboxPaused") return reason == "SandboxStopped";
  const absl::Status requested = RequestIdleWake(cluster, pod);
  // Other errors mean that a stop has replaced the pod, or will show in the next step.
  if (absl::IsPermissionDenied(requested)) return requested;
  return requested.ok();
}

}  // namespace

absl::StatusOr<SessionStream> WakeIdleSandbox(SandboxLink& link, const ObjectRef& ref,
                                              const std::string& id,
                                              absl::StatusOr<UniqueFd> opened) {
  const http::Cancellation sleeper;
  const WaitDeadline deadline(kLongestIdleWake);
  absl::Duration unexplained;
  for (absl::Duration pause = absl::Milliseconds(2);; opened = link.OpenSession()) {
    absl::Status refusal = opened.status();
    if (absl::IsPermissionDenied(refusal) || absl::IsResourceExhausted(refusal)) return refusal;
    if (opened.ok()) {
      SessionStream stream(*std::move(opened));
      refusal = ConfirmSandboxIsAwake(stream);
      if (refusal.ok()) return stream;
    }
    bool expected = false;
    SKIFF_RETURN_IF_ERROR(link.WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(expected, StepTowardRunning(cluster, link, ref, id, refusal));
      return absl::OkStatus();
    }));
    unexplained = expected ? absl::ZeroDuration() : unexplained + pause;
    if (deadline.passed() || unexplained > kLongestUnexplainedWake) {
      return absl::UnavailableError(refusal.message());
    }
    sleeper.Sleep(pause);
    pause = std::min(2 * pause, kLongestWakePause);
  }
}

}  // namespace skiff::sdk
