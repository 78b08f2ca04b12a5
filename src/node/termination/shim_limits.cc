#include "node/termination/shim_limits.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "api/conditions.h"
#include "api/container_annotations.h"
#include "api/pod_resources.h"
#include "api/time.h"
#include "client/run_protocol.h"
#include "node/pods/run_pod.h"
#include "node/probes/handlers.h"

namespace skiff::node {
namespace {

// The kubelet also leaves a container this long between its stop signal and SIGKILL.
constexpr absl::Duration kLeastShimGrace = absl::Seconds(2);
// The time that a running control plane gets to stop an ordinary pod as Kubernetes does.
constexpr absl::Duration kShimDelay = absl::Seconds(2);

absl::Time JobDeadlineOf(const corev1::Pod& pod, std::optional<absl::Time> start_time) {
  const std::string text = api::PodAnnotation(pod, client::kJobDeadlineAnnotation);
  if (text.empty() || client::JobOwnerOf(pod.metadata()) == nullptr) return absl::InfiniteFuture();
  const absl::Time deadline = api::ParseTime(text).value_or(absl::InfiniteFuture());
  // A node sees a pod as soon as it is bound, so a large gap may be a difference of the clocks. A
  // pod that was created on its node has no PodScheduled condition from a server.
  const auto* scheduled = api::FindCondition(pod.status().conditions(), "PodScheduled");
  const absl::Time bound_at =
      api::ToAbsl(scheduled != nullptr ? scheduled->last_transition_time()
                                       : pod.metadata().creation_timestamp());
  const absl::Duration ahead = start_time.value_or(bound_at) - bound_at;
  return ahead >= absl::Seconds(client::kJobDeadlineSkewSeconds) ? deadline + ahead : deadline;
}

// Only the kubelet runs preStop hooks, and stops sidecars after the other containers.
bool StopsInSteps(const corev1::PodSpec& spec) {
  return absl::c_any_of(spec.containers(),
                        [](const auto& each) { return each.lifecycle().has_pre_stop(); }) ||
         absl::c_any_of(spec.init_containers(),
                        [](const auto& each) { return IsSidecar(each, /*init=*/true); });
}

std::string StopSignalOf(const corev1::Pod& pod, const corev1::Container* container) {
  const bool has_own = container != nullptr && !container->lifecycle().stop_signal().empty();
  return has_own ? container->lifecycle().stop_signal()
                 : api::PodAnnotation(pod, api::kStopSignalAnnotation);
}

}  // namespace

absl::Time ShimDeadlineOf(const corev1::Pod& pod, std::optional<absl::Time> start_time) {
  if (pod.status().has_start_time()) start_time = api::ToAbsl(pod.status().start_time());
  if (start_time) start_time = absl::FromUnixSeconds(absl::ToUnixSeconds(*start_time));
  absl::Time deadline = JobDeadlineOf(pod, start_time);
  if (start_time && pod.spec().has_active_deadline_seconds()) {
    deadline =
        std::min(deadline, *start_time + absl::Seconds(pod.spec().active_deadline_seconds()));
  }
  if (StopsInSteps(pod.spec())) return deadline + absl::Seconds(GraceSecondsOf(pod)) + kShimDelay;
  return client::IsRunPod(pod.metadata()) ? deadline : deadline + kShimDelay;
}

runtime::ShimLimits ShimLimitsOf(const corev1::Pod& pod, const corev1::Container& container,
                                 absl::Time deadline) {
  runtime::ShimLimits limits;
  limits.pod_deadline = deadline;
  limits.stop_signal = StopSignalOf(pod, &container);
  limits.grace = std::max(kLeastShimGrace, absl::Seconds(GraceSecondsOf(pod)));
  if (client::IsRunPod(pod.metadata()) && container.name() == pod.spec().containers(0).name()) {
    limits.run_time = RunTimeLimit(pod);
    const api::ResourceAmounts amounts = api::PodLimits(pod.spec());
    const auto disk = amounts.find("ephemeral-storage");
    if (disk != amounts.end()) limits.disk_bytes = disk->second.Value();
  }
  return limits;
}

bool UpdateShimDeadline(const NodeContext& node, const std::string& uid, PodRecord& pod) {
  if (!pod.runtime->HasShims() || !AnyRunning(pod.state)) return false;
  const absl::Time wanted = ShimDeadlineOf(pod.object->As<corev1::Pod>(), pod.reporting.start_time);
  // Only a Job can have withdrawn the deadline that an earlier kubelet set.
  const bool never_had_one =
      !pod.memory.shim_deadline && client::JobOwnerOf(pod.object->meta()) == nullptr;
  if (pod.memory.shim_deadline == wanted || (never_had_one && wanted == absl::InfiniteFuture())) {
    return false;
  }
  pod.memory.shim_deadline = wanted;
  node.workers.RunAction(
      uid, [runtime = pod.runtime, uid, wanted] { return runtime->SetPodDeadline(uid, wanted); },
      [&node, uid](const absl::Status& status) {
        if (status.ok() || absl::IsUnimplemented(status)) return;
        node.logger.Warning("cannot set the deadline of pod %s: %s", uid, status.message());
        node.loop->PostAfter(kShimDelay, [&node, alive = node.alive, uid] {
          const PodRecordPtr again = *alive ? node.Find(uid) : nullptr;
          if (again == nullptr) return;
          again->memory.shim_deadline = absl::InfinitePast();
          node.workers.Sync(uid);
        });
      });
  return true;
}

std::function<absl::Status()> StopSignalCall(const PodRecord& pod, const PodPlan& plan,
                                             bool node_stops) {
  const auto& typed = pod.object->As<corev1::Pod>();
  const bool is_run = client::IsRunPod(typed.metadata());
  // A pod of `run` fails after any stop, and another one only after a shutdown.
  const bool interrupts = node_stops && !is_run && typed.spec().restart_policy() != "Always";
  const bool limited = is_run || interrupts ||
                       ShimDeadlineOf(typed, pod.reporting.start_time) < absl::InfiniteFuture();
  auto cause = interrupts ? runtime::StopCause::kHostShutdown : runtime::StopCause::kRequested;
  if (pod.memory.eviction && !pod.memory.evicted_for_pressure) {
    cause = runtime::StopCause::kDiskLimit;
  }
  return
      [limited, cause, runtime = pod.runtime, uid = typed.metadata().uid(), name = plan.container,
       grace = std::max(kLeastShimGrace, absl::Seconds(plan.grace_seconds)),
       stop_signal = StopSignalOf(typed, FindSpec(typed, plan.container).get())] {
        if (limited && runtime->StopThroughShim(uid, name, cause, grace).ok())
          return absl::OkStatus();
        return SendStopSignal(runtime, uid, name, stop_signal);
      };
}

}  // namespace skiff::node
