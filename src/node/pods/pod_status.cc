#include "node/pods/pod_status.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "api/containers.h"
#include "api/host_limitations.h"
#include "api/on_demand.h"
#include "api/time.h"
#include "base/pod_pause.h"
#include "node/pods/on_demand.h"
#include "node/pods/pod_addresses.h"
#include "node/pods/pod_refusal.h"
#include "node/pods/resize.h"
#include "node/pods/run_pod.h"

namespace skiff::node {
namespace {

using runtime::ContainerPhase;

void FillTerminated(const runtime::ContainerState& state, corev1::ContainerStateTerminated* out) {
  out->set_exit_code(state.exit_code);
  out->set_reason(state.reason);
  out->set_message(state.message);
  *out->mutable_started_at() = api::MakeTime(state.started_at);
  *out->mutable_finished_at() = api::MakeTime(state.finished_at);
  out->set_container_id(state.id);
}

// What was reported running and is not here any more.
void FillLost(const corev1::ContainerStatus& before, absl::Time now,
              corev1::ContainerStateTerminated* out) {
  out->set_exit_code(137);
  out->set_reason("ContainerStatusUnknown");
  out->set_message("The container could not be located when the pod was terminated");
  *out->mutable_started_at() = before.state().running().started_at();
  *out->mutable_finished_at() = api::MakeTime(now);
  out->set_container_id(before.container_id());
}

// How the attempt that ended did so: as it was reported, if it was, for the end of an attempt does
// not change.
corev1::ContainerStateTerminated TerminatedOf(const ContainerEnd& end,
                                              const runtime::ContainerState* state,
                                              const corev1::ContainerStatus* before,
                                              const StatusInputs& inputs, const std::string& name) {
  corev1::ContainerStateTerminated out;
  if (state != nullptr && state->attempt == end.attempt) {
    if (before != nullptr && before->state().terminated().container_id() == state->id) {
      return before->state().terminated();
    }
    if (before != nullptr && before->last_state().terminated().container_id() == state->id) {
      return before->last_state().terminated();
    }
    FillTerminated(*state, &out);
    return out;
  }
  const auto failure = inputs.memory->failures.find(name);
  if (failure != inputs.memory->failures.end() && failure->second.attempt == end.attempt) {
    out.set_exit_code(end.exit_code);
    out.set_reason(failure->second.reason);
    out.set_message(failure->second.message);
    *out.mutable_finished_at() = api::MakeTime(failure->second.at);
    return out;
  }
  if (before->state().has_terminated()) return before->state().terminated();
  if (before->state().has_waiting()) return before->last_state().terminated();
  FillLost(*before, inputs.now, &out);
  return out;
}

// A container that has no process: why, and since when.
void FillWaiting(const corev1::Pod& pod, const corev1::Container& container,
                 const StatusInputs& inputs, corev1::ContainerStatus* out) {
  const auto failure = inputs.memory->failures.find(container.name());
  corev1::ContainerStateWaiting* waiting = out->mutable_state()->mutable_waiting();
  if (failure != inputs.memory->failures.end() && !failure->second.terminal &&
      !failure->second.reason.empty()) {
    const StartFailure& last = failure->second;
    const std::string& image = last.image.empty() ? container.image() : last.image;
    const bool backs_off = last.reason == "ErrImagePull" && last.count > 1;
    waiting->set_reason(backs_off ? "ImagePullBackOff" : last.reason);
    waiting->set_message(backs_off ? absl::StrCat("Back-off pulling image \"", image,
                                                  "\": ErrImagePull: ", last.message)
                                   : last.message);
    return;
  }
  if (api::RunsOnDemand(pod, container.name()) && api::RequestedRuns(pod) == 0) {
    return waiting->set_reason("NotStarted");
  }
  waiting->set_reason(pod.spec().init_containers().empty() ? "ContainerCreating"
                                                           : "PodInitializing");
}

// What ended before the present attempt.
void FillLastState(const corev1::ContainerStatus* before, const runtime::ContainerState* state,
                   absl::Time now, corev1::ContainerStatus* out) {
  if (before == nullptr) return;
  const bool another = state == nullptr || before->container_id() != state->id;
  if (before->state().has_terminated() && another) {
    *out->mutable_last_state()->mutable_terminated() = before->state().terminated();
  } else if (before->state().has_running() && another) {
    FillLost(*before, now, out->mutable_last_state()->mutable_terminated());
  } else if (before->last_state().has_terminated()) {
    *out->mutable_last_state() = before->last_state();
  }
}

void FillRunning(const runtime::ContainerState& state, const StatusInputs& inputs,
                 corev1::ContainerStatus* out) {
  *out->mutable_state()->mutable_running()->mutable_started_at() = api::MakeTime(state.started_at);
  const auto& started = inputs.memory->started;
  const auto probe = started.find(state.name);
  const bool up =
      (probe == started.end() || probe->second) && !inputs.memory->post_start.contains(state.name);
  const auto ready = inputs.ready.find(state.name);
  out->set_started(up);
  out->set_ready(up && (ready == inputs.ready.end() || ready->second));
}

bool BacksOff(const corev1::Pod& pod, const corev1::Container& container, bool init,
              const ContainerEnd& end, const PodMemory& memory) {
  const auto crashes = memory.crashes.find(container.name());
  return !pod.metadata().has_deletion_timestamp() && !IsTerminal(pod) && !memory.eviction &&
         Restarts(pod, container, init, end) && crashes != memory.crashes.end() &&
         crashes->second > 1;
}

// "5m0s": as Go writes times of whole seconds.
std::string GoText(absl::Duration time) {
  const std::string out = absl::FormatDuration(time);
  return absl::EndsWith(out, "m") ? out + "0s" : out;
}

// What it runs with, or would be started with; and what is kept for it.
void FillResources(const corev1::Pod& pod, const corev1::Container& container,
                   const StatusInputs& inputs, corev1::ContainerStatus* out) {
  const corev1::ResourceRequirements* given = ResourcesNow(pod, *inputs.memory, container.name());
  const bool waits = given != nullptr && inputs.memory->resize.delay;
  const corev1::ResourceRequirements& kept = waits ? *given : container.resources();
  const runtime::ContainerState* state = FindContainer(inputs.state, container.name());
  const bool runs = state != nullptr && state->phase == ContainerPhase::kRunning;
  *out->mutable_resources() = runs && given != nullptr ? *given : kept;
  *out->mutable_allocated_resources() = kept.requests();
}

void NameMounts(const corev1::Container& container, corev1::ContainerStatus* out) {
  for (const corev1::VolumeMount& mount : container.volume_mounts()) {
    corev1::VolumeMountStatus* mounted = out->add_volume_mounts();
    mounted->set_name(mount.name());
    mounted->set_mount_path(mount.mount_path());
    mounted->set_read_only(mount.read_only());
    if (!mount.read_only()) continue;
    const std::string& mode = mount.recursive_read_only();
    mounted->set_recursive_read_only(mode.empty() || mode == "Disabled" ? "Disabled" : "Enabled");
  }
}

void FillUser(const runtime::ContainerUser& user, corev1::ContainerStatus* out) {
  corev1::LinuxContainerUser* linux = out->mutable_user()->mutable_linux();
  linux->set_uid(user.uid);
  linux->set_gid(user.gid);
  for (const int64_t group : user.groups) linux->add_supplemental_groups(group);
}

// A power cut may have emptied the runtime's record.
void KeepWhatRecordsLost(const corev1::ContainerStatus* before,
                         const runtime::ContainerState& state, corev1::ContainerStatus* out) {
  if (before == nullptr || before->container_id() != state.id) return;
  if (state.image_id.empty()) out->set_image_id(before->image_id());
  if (!state.user && before->has_user()) *out->mutable_user() = before->user();
}

corev1::ContainerStatus OneStatus(const corev1::Pod& pod, const corev1::Container& container,
                                  bool init, const StatusInputs& inputs) {
  corev1::ContainerStatus out;
  const std::string& name = container.name();
  const corev1::ContainerStatus* before = api::FindContainerStatus(pod, name);
  const runtime::ContainerState* state = FindContainer(inputs.state, name);
  const auto end = EndOf(pod, container, init, inputs.state, *inputs.memory);
  out.set_name(name);
  out.set_image(container.image());
  NameMounts(container, &out);
  if (state != nullptr) {
    if (!state->image.empty()) out.set_image(state->image);
    out.set_container_id(state->id);
    out.set_image_id(state->image_id);
    out.set_restart_count(state->attempt);
    FillResources(pod, container, inputs, &out);
    if (state->user) FillUser(*state->user, &out);
    KeepWhatRecordsLost(before, *state, &out);
  } else if (before != nullptr && !before->container_id().empty()) {
    // The runtime has forgotten it; what was reported is what is known.
    out.set_container_id(before->container_id());
    out.set_image_id(before->image_id());
    out.set_restart_count(before->restart_count());
    if (before->has_user()) *out.mutable_user() = before->user();
    if (before->has_resources()) *out.mutable_resources() = before->resources();
    *out.mutable_allocated_resources() = before->allocated_resources();
  }
  if (state != nullptr && state->phase == ContainerPhase::kRunning) {
    FillLastState(before, state, inputs.now, &out);
    FillRunning(*state, inputs, &out);
    if (init && !IsSidecar(container, init)) out.set_ready(false);  // Ready is: done.
    return out;
  }
  out.set_started(false);
  out.set_ready(false);
  if (!end) {
    if (state != nullptr && state->phase == ContainerPhase::kExited) {
      const ContainerEnd last{state->attempt, state->exit_code, state->finished_at};
      *out.mutable_last_state()->mutable_terminated() =
          TerminatedOf(last, state, before, inputs, name);
    } else {
      FillLastState(before, state, inputs.now, &out);
    }
    FillWaiting(pod, container, inputs, &out);
    return out;
  }
  if (before != nullptr && before->last_state().has_terminated()) {
    *out.mutable_last_state() = before->last_state();
  }
  if (before != nullptr && before->restart_count() < end->attempt) {
    FillLastState(before, nullptr, inputs.now, &out);
  }
  const corev1::ContainerStateTerminated terminated =
      TerminatedOf(*end, state, before, inputs, name);
  out.set_restart_count(end->attempt);
  if (init && end->exit_code == 0) out.set_ready(true);
  if (BacksOff(pod, container, init, *end, *inputs.memory)) {
    *out.mutable_last_state()->mutable_terminated() = terminated;
    corev1::ContainerStateWaiting* waiting = out.mutable_state()->mutable_waiting();
    waiting->set_reason("CrashLoopBackOff");
    waiting->set_message(
        absl::StrCat("back-off ", GoText(CrashBackoff(inputs.memory->crashes.at(name))),
                     " restarting failed container=", name, " pod=", FullNameOf(pod.metadata())));
  } else {
    *out.mutable_state()->mutable_terminated() = terminated;
  }
  return out;
}

void SetCondition(const corev1::Pod& pod, const std::string& type, bool holds,
                  const std::string& reason, const std::string& message, absl::Time now,
                  corev1::PodStatus* out) {
  corev1::PodCondition* condition = out->add_conditions();
  condition->set_type(type);
  condition->set_status(holds ? "True" : "False");
  if (!holds) {
    condition->set_reason(reason);
    condition->set_message(message);
  }
  condition->set_observed_generation(pod.metadata().generation());
  *condition->mutable_last_transition_time() = api::MakeTime(now);
  for (const corev1::PodCondition& before : pod.status().conditions()) {
    if (before.type() == type && before.status() == condition->status()) {
      *condition->mutable_last_transition_time() = before.last_transition_time();
    }
  }
}

// Returns when the pod's work ended, which may be long before a kubelet sees it, or else `now`.
absl::Time EndOfWork(const corev1::Pod& pod, const StatusInputs& inputs) {
  bool failed = false;
  if (!inputs.state || !IsFinished(pod, inputs.state, *inputs.memory, &failed)) return inputs.now;
  absl::Time end = absl::InfinitePast();
  for (const runtime::ContainerState& container : inputs.state->containers) {
    const ContainerPtr spec = FindSpec(pod, container.name);
    if (spec != nullptr && spec->restart_policy() != "Always") {
      end = std::max(end, container.finished_at);
    }
  }
  return end == absl::InfinitePast() ? inputs.now : end;
}

// Ends a pod by its exit codes, unless it was interrupted.
void SetFinalPhase(const corev1::Pod& pod, const StatusInputs& inputs, bool failed,
                   corev1::PodStatus* out) {
  const std::optional<Refusal> interruption = InterruptionOf(pod, inputs.state);
  out->set_phase(failed || interruption ? "Failed" : "Succeeded");
  if (!interruption) return;
  out->set_reason(interruption->reason);
  out->set_message(interruption->message);
}

// A phase that is final is not said before everything has stopped: who hears it may start another
// pod in this one's place.
void SetPhase(const corev1::Pod& pod, const StatusInputs& inputs, bool works,
              corev1::PodStatus* out) {
  const corev1::PodStatus& before = pod.status();
  bool failed = false;
  if (IsTerminal(pod)) {
    out->set_phase(before.phase());
    if (before.has_reason()) out->set_reason(before.reason());
    if (before.has_message()) out->set_message(before.message());
  } else if (AnyRunning(inputs.state)) {
    out->set_phase(works ? "Running" : "Pending");
  } else if (const auto failure = RunFailure(pod, inputs.state, *inputs.memory, inputs.now)) {
    out->set_phase("Failed");
    out->set_reason(failure->reason);
    out->set_message(failure->message);
  } else if (pod.metadata().has_deletion_timestamp() && works) {
    const auto& ends = out->container_statuses();
    const bool well = std::all_of(ends.begin(), ends.end(), [](const auto& status) {
      return status.state().has_terminated() && status.state().terminated().exit_code() == 0;
    });
    SetFinalPhase(pod, inputs, !well, out);
  } else if (inputs.memory->eviction) {
    out->set_phase("Failed");
    out->set_reason("Evicted");
    out->set_message(*inputs.memory->eviction);
  } else if (const auto refusal =
                 inputs.memory->refusal ? inputs.memory->refusal : RefusalOf(pod)) {
    out->set_phase("Failed");
    out->set_reason(refusal->reason);
    out->set_message(absl::StrCat("Pod was rejected: ", refusal->message));
  } else if (StoppedAtDeadline(pod, inputs.state) ||
             (DeadlineExceeded(pod, inputs.now) && DeadlineExceeded(pod, EndOfWork(pod, inputs)))) {
    out->set_phase("Failed");
    out->set_reason("DeadlineExceeded");
    out->set_message("Pod was active on the node longer than the specified deadline");
  } else if (IsFinished(pod, inputs.state, *inputs.memory, &failed)) {
    SetFinalPhase(pod, inputs, failed, out);
  } else {
    out->set_phase(works ? "Running" : "Pending");
  }
}

std::string Named(const char* what, const std::vector<std::string>& names) {
  return names.empty() ? "" : absl::StrCat(what, ": [", absl::StrJoin(names, " "), "]");
}

// Readiness gates that are not open, as a sentence; empty if all are.
std::string ClosedGates(const corev1::Pod& pod) {
  for (const corev1::PodReadinessGate& gate : pod.spec().readiness_gates()) {
    bool open = false;
    for (const corev1::PodCondition& condition : pod.status().conditions()) {
      open = open || (condition.type() == gate.condition_type() && condition.status() == "True");
    }
    if (!open) {
      return absl::StrCat("the status of pod readiness gate \"", gate.condition_type(),
                          "\" is not \"True\"");
    }
  }
  return "";
}

// Said only while it holds.
void SetResizeCondition(const corev1::Pod& pod, const StatusInputs& inputs,
                        corev1::PodStatus* out) {
  const ResizeMemory& resize = inputs.memory->resize;
  if (pod.metadata().has_deletion_timestamp()) return;
  if (!resize.delay && !IsBeingResized(pod, inputs.state, *inputs.memory)) return;
  SetCondition(pod, resize.delay ? "PodResizePending" : "PodResizeInProgress", true, "", "",
               inputs.now, out);
  corev1::PodCondition* condition = out->mutable_conditions(out->conditions_size() - 1);
  if (resize.delay) {
    condition->set_reason(resize.delay->reason);
    condition->set_message(resize.delay->message);
  } else if (!resize.error.empty()) {
    condition->set_reason("Error");
    condition->set_message(resize.error);
  }
}

void SetConditions(const corev1::Pod& pod, const StatusInputs& inputs,
                   const std::vector<std::string>& incomplete, bool has_begun,
                   const std::vector<std::string>& unready, corev1::PodStatus* out) {
  const bool over = out->phase() == "Failed" || out->phase() == "Succeeded";
  const std::string why = out->phase() == "Failed"      ? "PodFailed"
                          : out->phase() == "Succeeded" ? "PodCompleted"
                                                        : "ContainersNotReady";
  const std::string message = over ? "" : Named("containers with unready status", unready);
  const auto& failures = inputs.memory->failures;
  const bool lacks_volume = std::any_of(failures.begin(), failures.end(), [](const auto& entry) {
    return entry.second.reason.empty();
  });
  const bool sandbox = inputs.state && inputs.state->alive && !over &&
                       (!lacks_volume || !inputs.state->containers.empty());
  const bool ready = unready.empty() && !over && incomplete.empty();
  SetCondition(pod, "PodReadyToStartContainers", sandbox, "", "", inputs.now, out);
  // Once its own work has begun, what a sidecar does later undoes nothing.
  SetCondition(pod, "Initialized", incomplete.empty() || has_begun, "ContainersNotInitialized",
               Named("containers with incomplete status", incomplete), inputs.now, out);
  const std::string closed = ready ? ClosedGates(pod) : "";
  SetCondition(pod, "Ready", ready && closed.empty(),
               closed.empty() ? why : "ReadinessGatesNotReady", closed.empty() ? message : closed,
               inputs.now, out);
  SetCondition(pod, "ContainersReady", ready, why, message, inputs.now, out);
  SetCondition(pod, "PodScheduled", true, "", "", inputs.now, out);
  if (!over) SetResizeCondition(pod, inputs, out);
  if (const std::optional<PauseReport>& pause = inputs.memory->pause) {
    SetCondition(pod, kPausedCondition, pause->frozen, "", pause->message, inputs.now, out);
    out->mutable_conditions()->rbegin()->set_reason(pause->reason);
  }
  const std::optional<std::string>& unmet = inputs.memory->unmet_requests;
  if (unmet && !unmet->empty()) {
    SetCondition(pod, api::kHostLimitationCondition, true, "", "", inputs.now, out);
    out->mutable_conditions()->rbegin()->set_reason(kHostLimitationReason);
    out->mutable_conditions()->rbegin()->set_message(*unmet);
  }
  for (const corev1::PodCondition& condition : pod.status().conditions()) {
    if (absl::StartsWith(condition.type(), "PodResize")) continue;
    if (unmet && condition.type() == api::kHostLimitationCondition) continue;
    const bool own = std::any_of(
        out->conditions().begin(), out->conditions().end(),
        [&](const corev1::PodCondition& mine) { return mine.type() == condition.type(); });
    if (!own) *out->add_conditions() = condition;
  }
}

}  // namespace

corev1::PodStatus MakeStatus(const corev1::Pod& pod, const StatusInputs& inputs) {
  const corev1::PodStatus& before = pod.status();
  corev1::PodStatus out = before;  // What others wrote stays.
  out.clear_phase();
  out.clear_reason();
  out.clear_message();
  out.clear_conditions();
  out.clear_host_ips();
  out.clear_pod_ips();
  out.clear_init_container_statuses();
  out.clear_container_statuses();
  out.clear_ephemeral_container_statuses();
  out.set_observed_generation(pod.metadata().generation());
  *out.mutable_start_time() = before.has_start_time()
                                  ? before.start_time()
                                  : api::MakeTime(inputs.start_time.value_or(inputs.now));
  out.set_host_ip(inputs.host_ip);
  for (const std::string& ip : AddressList(inputs.host_ip, inputs.secondary_host_ip)) {
    out.add_host_ips()->set_ip(ip);
  }
  out.set_pod_ip(inputs.pod_ip);
  for (const std::string& ip : AddressList(inputs.pod_ip, inputs.secondary_pod_ip)) {
    out.add_pod_ips()->set_ip(ip);
  }

  const auto has_begun = [](const corev1::ContainerStatus& status) {
    return !status.state().has_waiting() || status.last_state().has_terminated();
  };
  std::vector<std::string> incomplete;
  std::vector<std::string> unready;
  bool all_begun = true;
  for (const corev1::Container& container : pod.spec().init_containers()) {
    corev1::ContainerStatus* status = out.add_init_container_statuses();
    *status = OneStatus(pod, container, true, inputs);
    const bool sidecar = container.restart_policy() == "Always";
    if (!(sidecar ? status->started() : status->ready())) incomplete.push_back(container.name());
    if (sidecar && !status->ready()) unready.push_back(container.name());
    if (sidecar) all_begun = all_begun && has_begun(*status);
  }
  bool any_begun = false;
  for (const corev1::Container& container : pod.spec().containers()) {
    corev1::ContainerStatus* status = out.add_container_statuses();
    *status = OneStatus(pod, container, false, inputs);
    if (!status->ready()) unready.push_back(container.name());
    any_begun = any_begun || has_begun(*status);
    all_begun = all_begun && has_begun(*status);
  }
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    corev1::ContainerStatus* status = out.add_ephemeral_container_statuses();
    *status = OneStatus(pod, *SpecOf(added), false, inputs);
    status->set_ready(false);  // It is none of those that the pod's readiness is made of.
    status->clear_started();
  }
  SetPhase(pod, inputs, any_begun && all_begun, &out);
  SetConditions(pod, inputs, incomplete, any_begun, unready, &out);
  ReportProcess(pod, inputs, &out);
  if (inputs.memory->evicted_for_pressure) {
    api::SetCondition("DisruptionTarget", "True", "TerminationByKubelet",
                      inputs.memory->eviction.value_or(""), inputs.now, out.mutable_conditions());
  }
  return out;
}

}  // namespace skiff::node
