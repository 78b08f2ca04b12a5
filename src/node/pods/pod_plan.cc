#include "node/pods/pod_plan.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "api/time.h"
#include "base/backoff.h"
#include "base/sandbox_marks.h"
#include "node/pods/on_demand.h"
#include "node/pods/pod_refusal.h"
#include "node/pods/resize.h"
#include "node/pods/run_pod.h"

namespace skiff::node {
namespace {

using runtime::ContainerPhase;
using runtime::ContainerState;
using Action = PodPlan::Action;

// Between SIGTERM and SIGKILL, however short the grace, and whatever took it.
constexpr absl::Duration kLeastGrace = absl::Seconds(2);
constexpr absl::Duration kShortestRetry = absl::Seconds(2);
// What a container waits for may be there any moment; only registries are to be left in peace.
constexpr absl::Duration kLongestRetry = absl::Seconds(10);
constexpr int kLostExitCode = 137;
constexpr int64_t kEvictionGraceSeconds = 1;  // Whatever the pod would have.

bool IsRunning(const std::optional<runtime::PodState>& state, const std::string& name) {
  const ContainerState* found = FindContainer(state, name);
  return found != nullptr && found->phase == ContainerPhase::kRunning;
}

bool HasRun(const corev1::ContainerStatus& status) {
  return !status.container_id().empty() || status.state().has_terminated();
}

bool AnyMainHasRun(const corev1::Pod& pod) {
  return std::any_of(pod.status().container_statuses().begin(),
                     pod.status().container_statuses().end(), HasRun);
}

// The end of what the API has heard of.
std::optional<ContainerEnd> ReportedEnd(const corev1::Pod& pod, const std::string& name) {
  const corev1::ContainerStatus* status = api::FindContainerStatus(pod, name);
  if (status == nullptr || !HasRun(*status)) return std::nullopt;
  const auto& terminated = status->state().has_terminated() ? status->state().terminated()
                                                            : status->last_state().terminated();
  const bool known = status->state().has_terminated() ||
                     (status->state().has_waiting() && status->last_state().has_terminated());
  if (!known) return ContainerEnd{status->restart_count(), kLostExitCode, absl::InfinitePast()};
  return ContainerEnd{status->restart_count(), terminated.exit_code(),
                      api::ToAbsl(terminated.finished_at())};
}

// The next step of stopping a container; nothing if there is only to wait, till `wake_at`.
std::optional<PodPlan> PlanStop(const corev1::Container& container, const ContainerStop& stop,
                                absl::Time end, absl::Time now, absl::Time* wake_at) {
  const auto step = [&](Action action) {
    PodPlan plan;
    plan.action = action;
    plan.container = container.name();
    return plan;
  };
  if (stop.killed) return std::nullopt;
  const bool has_hook = container.lifecycle().has_pre_stop();
  const bool in_hook = has_hook && stop.hook == ContainerStop::Hook::kRunning;
  if (!stop.term_sent) {
    if (now < end && has_hook && stop.hook == ContainerStop::Hook::kNotRun) {
      return step(Action::kPreStop);
    }
    if (now < end && in_hook) {
      *wake_at = std::min(*wake_at, end);
      return std::nullopt;
    }
    return step(Action::kStopContainer);
  }
  const absl::Time kill_at = std::max(end, *stop.term_sent + kLeastGrace);
  if (now >= kill_at) return step(Action::kKillContainer);
  *wake_at = std::min(*wake_at, kill_at);
  return std::nullopt;
}

ContainerPtr Borrow(const corev1::Container& container) {
  return ContainerPtr(std::shared_ptr<void>(), &container);
}

// The containers to be stopped now: those that do the pod's work or look at it, and when these are
// gone the sidecars, the last one first. Past the grace: all.
std::vector<ContainerPtr> ToStop(const corev1::Pod& pod,
                                 const std::optional<runtime::PodState>& state, bool all) {
  std::vector<ContainerPtr> out;
  for (const corev1::Container& container : pod.spec().containers()) {
    if (IsRunning(state, container.name())) out.push_back(Borrow(container));
  }
  for (const corev1::Container& container : pod.spec().init_containers()) {
    if (!IsSidecar(container, true) && IsRunning(state, container.name())) {
      out.push_back(Borrow(container));
    }
  }
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    if (IsRunning(state, added.ephemeral_container_common().name())) out.push_back(SpecOf(added));
  }
  for (int i = pod.spec().init_containers_size(); i-- > 0 && (all || out.empty());) {
    const corev1::Container& container = pod.spec().init_containers(i);
    if (IsSidecar(container, true) && IsRunning(state, container.name())) {
      out.push_back(Borrow(container));
    }
  }
  return out;
}

// Stops everything that runs. `then`: what to do when nothing does.
PodPlan PlanTermination(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                        const PodMemory& memory, absl::Time now, Action then) {
  PodPlan plan;
  if (!AnyRunning(state)) {
    plan.action = then;
    return plan;
  }
  plan.whole_pod = true;
  const int64_t grace = memory.eviction ? kEvictionGraceSeconds : GraceSecondsOf(pod);
  const absl::Time end = memory.ending_since.value_or(now) + absl::Seconds(grace);
  const auto stop_of = [&memory](const ContainerPtr& container) {
    const auto stop = memory.stops.find(container->name());
    return stop == memory.stops.end() ? ContainerStop{} : stop->second;
  };
  const auto with_grace = [grace](PodPlan step) {
    step.whole_pod = true;
    step.grace_seconds = grace;
    return step;
  };
  // The hooks of all begin at once, also of those whose turn to end comes later.
  for (const ContainerPtr& container : ToStop(pod, state, /*all=*/true)) {
    const ContainerStop stop = stop_of(container);
    if (now < end && container->lifecycle().has_pre_stop() && !stop.term_sent &&
        stop.hook == ContainerStop::Hook::kNotRun) {
      plan.action = Action::kPreStop;
      plan.container = container->name();
      return with_grace(plan);
    }
  }
  for (const ContainerPtr& container : ToStop(pod, state, now >= end)) {
    auto step = PlanStop(*container, stop_of(container), end, now, &plan.wake_at);
    if (step) return with_grace(*step);
  }
  return plan;
}

PodPlan Start(const corev1::Container& container, int attempt, bool init) {
  PodPlan plan;
  plan.action = Action::kStartContainer;
  plan.container = container.name();
  plan.attempt = attempt;
  plan.init = init;
  return plan;
}

// What to do about a container that runs otherwise than the pod asks now.
std::optional<PodPlan> PlanChange(const corev1::Pod& pod, const corev1::Container& container,
                                  bool init, const ContainerState& running, const PodMemory& memory,
                                  absl::Time now, absl::Time* wake_at) {
  const bool goes_on = !init || IsSidecar(container, init);
  const auto sick = memory.unhealthy.find(container.name());
  const bool replaced = (goes_on && !running.image.empty() && running.image != container.image()) ||
                        (sick != memory.unhealthy.end() && sick->second.attempt == running.attempt);
  const bool resized = !memory.resize.delay && IsToBeResized(pod, memory, container);
  if (!replaced && !resized) return std::nullopt;
  if (now < memory.resize.retry) {
    *wake_at = std::min(*wake_at, memory.resize.retry);
    return std::nullopt;
  }
  PodPlan plan;
  plan.action = replaced ? Action::kReplaceContainer : Action::kResizeContainer;
  plan.container = container.name();
  return plan;
}

// What to do about one container; nothing if it runs, waits (till `wake_at`) or is over.
std::optional<PodPlan> PlanContainer(const corev1::Pod& pod, const corev1::Container& container,
                                     bool init, const std::optional<runtime::PodState>& state,
                                     const PodMemory& memory, absl::Time now, absl::Time* wake_at) {
  const std::string& name = container.name();
  const ContainerState* found = FindContainer(state, name);
  if (found != nullptr && found->phase == ContainerPhase::kRunning) {
    const auto stop = memory.stops.find(name);
    if (stop == memory.stops.end()) {
      return PlanChange(pod, container, init, *found, memory, now, wake_at);
    }
    auto step =
        PlanStop(container, stop->second,
                 stop->second.since + absl::Seconds(stop->second.grace_seconds), now, wake_at);
    if (step) step->grace_seconds = stop->second.grace_seconds;
    return step;
  }
  if (found != nullptr && found->phase == ContainerPhase::kCreated) {
    return std::nullopt;  // On its way: the runtime will tell.
  }
  const auto failure = memory.failures.find(name);
  if (failure != memory.failures.end() && !failure->second.terminal) {
    const bool image = absl::StartsWith(failure->second.reason, "ErrImage");
    const absl::Time retry =
        failure->second.at + std::clamp(CrashBackoff(failure->second.count), kShortestRetry,
                                        image ? absl::Minutes(5) : kLongestRetry);
    if (now < retry) {
      *wake_at = std::min(*wake_at, retry);
      return std::nullopt;
    }
    return Start(container, failure->second.attempt, init);
  }
  const auto end = EndOf(pod, container, init, state, memory);
  if (!end) {
    const auto lost = ReportedEnd(pod, name);
    return Start(container, lost ? lost->attempt + 1 : 0, init);
  }
  if (!Restarts(pod, container, init, *end)) return std::nullopt;
  const auto crashes = memory.crashes.find(name);
  const absl::Time start =
      end->at + CrashBackoff(crashes == memory.crashes.end() ? 0 : crashes->second);
  if (now < start) {
    *wake_at = std::min(*wake_at, start);
    return std::nullopt;
  }
  return Start(container, end->attempt + 1, init);
}

// Whether what comes after this init container may start.
bool MayGoOn(const corev1::Pod& pod, const corev1::Container& container,
             const std::optional<runtime::PodState>& state, const PodMemory& memory) {
  const std::string& name = container.name();
  if (IsSidecar(container, true)) {
    const auto started = memory.started.find(name);
    return IsRunning(state, name) && !memory.post_start.contains(name) &&
           (started == memory.started.end() || started->second);
  }
  const auto end = EndOf(pod, container, true, state, memory);
  return end && end->exit_code == 0;
}

}  // namespace

absl::Duration CrashBackoff(int crashes) {
  if (crashes <= 1) return absl::ZeroDuration();
  return Backoff{absl::Seconds(10), absl::Minutes(5)}.Delay(crashes - 2);
}

void ForgetOldImages(const corev1::Pod& before, const corev1::Pod& now, PodMemory* memory) {
  for (const auto* list : {&now.spec().init_containers(), &now.spec().containers()}) {
    for (const corev1::Container& container : *list) {
      const ContainerPtr old = FindSpec(before, container.name());
      if (old == nullptr || old->image() == container.image()) continue;
      memory->crashes.erase(container.name());
      const auto failure = memory->failures.find(container.name());
      if (failure != memory->failures.end() && !failure->second.terminal) {
        memory->failures.erase(failure);
      }
    }
  }
}

ContainerPtr FindSpec(const corev1::Pod& pod, const std::string& name) {
  for (const auto* list : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *list) {
      if (container.name() == name) return Borrow(container);
    }
  }
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    if (added.ephemeral_container_common().name() == name) return SpecOf(added);
  }
  return nullptr;
}

ContainerPtr SpecOf(const corev1::EphemeralContainer& added) {
  auto out = std::make_shared<corev1::Container>(api::AsContainer(added));
  out->set_restart_policy("Never");
  return out;
}

std::string FullNameOf(const metav1::ObjectMeta& pod) {
  return absl::StrCat(pod.name(), "_", pod.namespace_(), "(", pod.uid(), ")");
}

const ContainerState* FindContainer(const std::optional<runtime::PodState>& state,
                                    const std::string& name) {
  if (!state) return nullptr;
  for (const ContainerState& container : state->containers) {
    if (container.name == name) return &container;
  }
  return nullptr;
}

bool IsSidecar(const corev1::Container& container, bool init) {
  return init && container.restart_policy() == "Always";
}

bool AnyRunning(const std::optional<runtime::PodState>& state) {
  if (!state) return false;
  return std::any_of(state->containers.begin(), state->containers.end(),
                     [](const ContainerState& c) { return c.phase == ContainerPhase::kRunning; });
}

bool IsTerminal(const corev1::Pod& pod) {
  return pod.status().phase() == "Failed" || pod.status().phase() == "Succeeded";
}

std::optional<ContainerEnd> EndOf(const corev1::Pod& pod, const corev1::Container& container,
                                  bool init, const std::optional<runtime::PodState>& state,
                                  const PodMemory& memory) {
  const std::string& name = container.name();
  const ContainerState* found = FindContainer(state, name);
  const auto failure = memory.failures.find(name);
  if (failure != memory.failures.end() &&
      (found == nullptr || failure->second.attempt > found->attempt)) {
    if (!failure->second.terminal) return std::nullopt;
    return ContainerEnd{failure->second.attempt, 128, failure->second.at};
  }
  if (found != nullptr && found->phase == ContainerPhase::kRunning) return std::nullopt;
  // An init container runs again in a new sandbox, unless the pod's work is not done again either.
  const bool forgotten = init && !IsSidecar(container, init) && !IsTerminal(pod) &&
                         !(pod.spec().restart_policy() == "Never" && AnyMainHasRun(pod));
  const auto reported = ReportedEnd(pod, name);
  if (found == nullptr) return forgotten ? std::nullopt : reported;
  if (reported && reported->attempt > found->attempt) return reported;
  if (found->phase != ContainerPhase::kExited) return std::nullopt;
  const auto ended = memory.resize.ended.find(name);
  return ContainerEnd{found->attempt, found->exit_code, found->finished_at,
                      ended != memory.resize.ended.end() && ended->second == found->attempt};
}

bool Restarts(const corev1::Pod& pod, const corev1::Container& container, bool init,
              const ContainerEnd& end) {
  if (IsSidecar(container, init) || end.replaced) return true;
  if (init && end.exit_code == 0) return false;
  return api::RunsAgain(container, pod.spec(), end.exit_code);
}

static absl::Time ActiveDeadlineOf(const corev1::Pod& pod) {
  if (!pod.spec().has_active_deadline_seconds() || !pod.status().has_start_time()) {
    return absl::InfiniteFuture();
  }
  int64_t seconds = pod.spec().active_deadline_seconds();
  const auto& statuses = pod.status().container_statuses();
  const auto given = pod.metadata().annotations().find(kStartDeadlineAnnotation);
  int64_t to_start = 0;
  if (given != pod.metadata().annotations().end() && absl::SimpleAtoi(given->second, &to_start) &&
      std::all_of(statuses.begin(), statuses.end(),
                  [](const auto& status) { return status.container_id().empty(); })) {
    seconds = std::min(seconds, to_start);
  }
  return api::ToAbsl(pod.status().start_time()) + absl::Seconds(seconds);
}

bool DeadlineExceeded(const corev1::Pod& pod, absl::Time now) {
  return now >= ActiveDeadlineOf(pod);
}

bool IsFinished(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                const PodMemory& memory, bool* failed) {
  *failed = false;
  for (const corev1::Container& container : pod.spec().init_containers()) {
    if (IsSidecar(container, true)) continue;
    const auto end = EndOf(pod, container, true, state, memory);
    if (!end) return false;
    if (end->exit_code == 0) continue;
    *failed = true;
    return !Restarts(pod, container, true, *end);
  }
  for (const corev1::Container& container : pod.spec().containers()) {
    const auto end = EndOf(pod, container, false, state, memory);
    if (!end || Restarts(pod, container, false, *end)) return false;
    *failed = *failed || end->exit_code != 0;
  }
  return true;
}

int64_t GraceSecondsOf(const corev1::Pod& pod) {
  return pod.metadata().has_deletion_grace_period_seconds()
             ? pod.metadata().deletion_grace_period_seconds()
             : pod.spec().termination_grace_period_seconds();
}

PodPlan PlanShutdown(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                     const PodMemory& memory, absl::Time now) {
  return PlanTermination(pod, state, memory, now, Action::kNone);
}

PodPlan PlanPod(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                const PodMemory& memory, absl::Time now) {
  if (pod.metadata().has_deletion_timestamp()) {
    return PlanTermination(pod, state, memory, now, Action::kRemove);
  }
  bool failed = false;
  if (IsTerminal(pod) || memory.eviction || memory.refusal || RefusalOf(pod) ||
      RunFailure(pod, state, memory, now) || DeadlineExceeded(pod, now) ||
      StoppedAtDeadline(pod, state) || IsFinished(pod, state, memory, &failed)) {
    // What still runs (sidecars, or all of it past its deadline) is stopped. The sandbox is given
    // up once the API has the whole story, for with it goes what the kernel knows.
    const bool release = IsTerminal(pod) && state && !memory.released;
    return PlanTermination(pod, state, memory, now, release ? Action::kRelease : Action::kNone);
  }
  PodPlan plan;
  if (!state || !state->alive) {
    plan.action = Action::kStartSandbox;
    return plan;
  }
  if (pod.spec().has_active_deadline_seconds() && pod.status().has_start_time()) {
    plan.wake_at = ActiveDeadlineOf(pod);
  }
  plan.wake_at = std::min(plan.wake_at, RunDeadline(pod, state));
  const auto plan_gated = [&](const corev1::Container& container) {
    return GateStart(pod, state, memory,
                     PlanContainer(pod, container, false, state, memory, now, &plan.wake_at));
  };
  // First, for they may be there to see why the others do not start.
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    if (auto step = plan_gated(*SpecOf(added))) {
      step->wake_at = plan.wake_at;
      return *step;
    }
  }
  // Once the pod's work has begun, it does not wait for a sidecar any more.
  const auto& work = pod.spec().containers();
  const bool begun = std::any_of(work.begin(), work.end(), [&](const corev1::Container& container) {
    return FindContainer(state, container.name()) != nullptr;
  });
  for (const corev1::Container& container : pod.spec().init_containers()) {
    if (auto step = PlanContainer(pod, container, true, state, memory, now, &plan.wake_at)) {
      step->wake_at = plan.wake_at;
      return *step;
    }
    if (!begun && !MayGoOn(pod, container, state, memory)) return plan;  // One after the other.
  }
  for (const corev1::Container& container : pod.spec().containers()) {
    if (auto step = plan_gated(container)) {
      step->wake_at = plan.wake_at;
      return *step;
    }
    if (memory.post_start.contains(container.name())) return plan;  // Till its hook is done.
  }
  return plan;
}

}  // namespace skiff::node
