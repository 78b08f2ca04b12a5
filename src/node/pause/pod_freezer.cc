#include "node/pause/pod_freezer.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/container_annotations.h"
#include "api/errors.h"
#include "base/pod_pause.h"
#include "base/sandbox_words.h"

namespace skiff::node {
namespace {

using runtime::Freeze;

constexpr absl::Duration kFreezeRetry = absl::Seconds(10);
constexpr absl::Duration kThawRetry = absl::Milliseconds(200);

bool IsSandboxContainer(const PodRecord& pod, const std::string& name) {
  const ContainerPtr spec = FindSpec(pod.object->As<corev1::Pod>(), name);
  return spec != nullptr && IsSandboxInit({spec->command().begin(), spec->command().end()});
}

std::vector<const runtime::ContainerState*> RunningContainersOf(const PodRecord& pod) {
  std::vector<const runtime::ContainerState*> running;
  if (!pod.state) return running;
  for (const runtime::ContainerState& each : pod.state->containers) {
    if (each.phase == runtime::ContainerPhase::kRunning) running.push_back(&each);
  }
  return running;
}

// Infinite unless the pod has a valid one.
absl::Duration IdleTimeoutOf(const corev1::Pod& pod) {
  int64_t seconds = 0;
  return absl::SimpleAtoi(api::PodAnnotation(pod, kIdleTimeoutAnnotation), &seconds) && seconds > 0
             ? absl::Seconds(seconds)
             : absl::InfiniteDuration();
}

// How often calls are looked for. A pause may be two periods late.
absl::Duration CallPollPeriod(absl::Duration timeout) {
  return std::min(timeout / 20, absl::Seconds(10));
}

bool IsBeingEnded(const PodRecord& pod) {
  return pod.object->meta().has_deletion_timestamp() || pod.memory.ending_since ||
         !pod.memory.stops.empty();
}

PauseReport ReportOf(bool frozen, bool requested, const absl::Status& error) {
  if (frozen) return {true, requested ? kPauseRequested : kPauseIdle, ""};
  if (error.ok()) return {false, kPauseOver, ""};
  return {false, absl::IsUnimplemented(error) ? kPauseUnsupported : kPauseFailed,
          std::string(error.message())};
}

}  // namespace

void PodFreezer::Adopt(const std::string& uid, const PodRecord& pod) {
  for (const runtime::ContainerState* container : RunningContainersOf(pod)) {
    if (!pod.runtime->IsFrozen(uid, *container)) continue;
    states_[uid].frozen.insert(container->id);
    states_[uid].is_idle = true;  // Update clears it unless the pod has an idle timeout.
  }
}

bool PodFreezer::Update(const std::string& uid, PodRecord& pod, bool node_stops) {
  const auto& typed = pod.object->As<corev1::Pod>();
  const bool requested = api::PodAnnotation(typed, kPausedAnnotation) == "true";
  const absl::Duration timeout = IdleTimeoutOf(typed);
  const bool has_timeout = timeout != absl::InfiniteDuration();
  if (!requested && !has_timeout && !states_.contains(uid) &&
      api::FindCondition(typed.status().conditions(), kPausedCondition) == nullptr) {
    return false;
  }
  State& state = states_[uid];
  const std::string resume(api::PodAnnotation(typed, kResumeAnnotation));
  const bool resumed = std::exchange(state.resume, resume).value_or(resume) != resume;
  const bool may_freeze = !node_stops && !IsBeingEnded(pod);
  if (resumed || requested || !has_timeout || !may_freeze) {
    state.is_idle = false;
    state.quiet_since.reset();
  }
  if (resumed || (!requested && !has_timeout)) {
    state.error = absl::OkStatus();
    state.next_attempt = absl::ZeroDuration();
  }
  const bool wanted = may_freeze && (requested || state.is_idle);
  const auto running = RunningContainersOf(pod);
  std::erase_if(state.frozen, [&](const std::string& id) {
    return std::none_of(running.begin(), running.end(), [&](auto* one) { return one->id == id; });
  });
  pod.memory.suspends_probes = wanted && (state.error.ok() || !state.frozen.empty());
  for (const runtime::ContainerState* container : running) {
    if (state.frozen.contains(container->id) == wanted) continue;
    if (!state.error.ok() && !IsDue(uid, state, state.next_attempt)) break;
    const bool is_sandbox = IsSandboxContainer(pod, container->name);
    Change(uid, pod, *container,
           wanted ? (is_sandbox ? Freeze::kSandbox : Freeze::kAll) : Freeze::kThaw);
    return true;
  }
  const bool frozen = wanted && !running.empty() && state.frozen.size() == running.size();
  pod.memory.pause = ReportOf(frozen, requested, state.error);
  return may_freeze && !wanted && has_timeout && UpdateIdle(uid, pod, state, timeout);
}

bool PodFreezer::UpdateIdle(const std::string& uid, const PodRecord& pod, State& state,
                            absl::Duration timeout) {
  const auto running = RunningContainersOf(pod);
  const auto sandbox = std::find_if(running.begin(), running.end(), [&](auto* container) {
    return IsSandboxContainer(pod, container->name);
  });
  if (sandbox == running.end() || absl::IsUnimplemented(state.error)) return false;
  if (!IsDue(uid, state, state.next_attempt)) return false;
  if (state.quiet_since && Now() >= *state.quiet_since + timeout) {
    Change(uid, pod, **sandbox, Freeze::kIdleSandbox);
  } else {
    CheckForCalls(uid, pod, **sandbox, timeout);
  }
  return true;
}

void PodFreezer::CheckForCalls(const std::string& uid, const PodRecord& pod,
                               const runtime::ContainerState& container, absl::Duration timeout) {
  node_.workers.RunAction(
      uid,
      [runtime = pod.runtime, uid, container] {
        return runtime->HadSessions(uid, container) ? absl::AbortedError("") : absl::OkStatus();
      },
      [this, uid, timeout](const absl::Status& quiet) {
        State& state = states_[uid];
        state.next_attempt = Now() + CallPollPeriod(timeout);
        state.quiet_since =
            quiet.ok() ? state.quiet_since.value_or(Now()) : std::optional<absl::Duration>();
      });
}

void PodFreezer::Change(const std::string& uid, const PodRecord& pod,
                        const runtime::ContainerState& container, Freeze how) {
  node_.workers.RunAction(
      uid,
      [runtime = pod.runtime, uid, container, how] {
        return runtime->FreezeContainer(uid, container, how);
      },
      [this, uid, id = container.id, how](const absl::Status& status) {
        OnChanged(uid, id, how, status);
      });
}

void PodFreezer::OnChanged(const std::string& uid, const std::string& id, Freeze how,
                           const absl::Status& status) {
  State& state = states_[uid];
  state.quiet_since.reset();
  if (absl::IsAborted(status)) return;  // A call has begun.
  const bool is_new_error = !status.ok() && status != state.error;
  state.error = status;
  if (status.ok()) {
    how == Freeze::kThaw ? (void)state.frozen.erase(id) : (void)state.frozen.insert(id);
    state.is_idle = state.is_idle || how == Freeze::kIdleSandbox;
    return;
  }
  state.next_attempt = absl::IsUnimplemented(status)
                           ? absl::InfiniteDuration()
                           : Now() + (how == Freeze::kThaw ? kThawRetry : kFreezeRetry);
  const PodRecordPtr pod = node_.Find(uid);
  if (is_new_error && pod->object != nullptr) {
    node_.RecordEvent(*pod, "Warning", how == Freeze::kThaw ? "FailedResume" : "FailedPause",
                      std::string(status.message()));
  }
}

bool PodFreezer::IsDue(const std::string& uid, State& state, absl::Duration time) {
  if (state.timer != 0) node_.loop->Cancel(std::exchange(state.timer, 0));
  if (time <= Now()) return true;
  if (time == absl::InfiniteDuration()) return false;
  state.timer = node_.loop->PostAfter(time - Now(), [this, alive = node_.alive, uid] {
    if (!*alive) return;
    states_[uid].timer = 0;
    node_.workers.Sync(uid);
  });
  return false;
}

void PodFreezer::NoteCall(const std::string& uid) {
  const auto found = states_.find(uid);
  if (found != states_.end()) found->second.quiet_since.reset();
}

absl::Status PodFreezer::CheckExec(const std::string& uid, const std::string& container,
                                   const std::vector<std::string>& command) const {
  const auto found = states_.find(uid);
  if (found == states_.end() || command.empty()) return absl::OkStatus();
  const PodRecordPtr pod = node_.Find(uid);
  // The shim of a sandbox decides for each request of a session.
  if (!found->second.frozen.contains(FindContainer(pod->state, container)->id) ||
      (IsSandboxSession(command) && IsSandboxContainer(*pod, container))) {
    return absl::OkStatus();
  }
  return api::BadRequest(absl::StrCat("cannot exec into container \"", container,
                                      "\": its pod is paused; resume it first"));
}

void PodFreezer::Forget(const std::string& uid) {
  const auto found = states_.find(uid);
  if (found == states_.end()) return;
  if (found->second.timer != 0) node_.loop->Cancel(found->second.timer);
  states_.erase(found);
}

void PodFreezer::Stop() {
  for (auto& [uid, state] : states_) {
    if (state.timer != 0) node_.loop->Cancel(std::exchange(state.timer, 0));
  }
}

}  // namespace skiff::node
