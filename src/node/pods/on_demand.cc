#include "node/pods/on_demand.h"

#include <signal.h>

#include <algorithm>
#include <memory>

#include "api/conditions.h"
#include "api/on_demand.h"
#include "node/pods/node_context.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kSignalRetry = absl::Seconds(1);

// Returns the container whose overlay has the kept files mounted, or null. There may be only one.
const runtime::ContainerState* UserOfKeptFiles(const corev1::Pod& pod,
                                               const std::optional<runtime::PodState>& state) {
  if (!state) return nullptr;
  for (const runtime::ContainerState& container : state->containers) {
    if (container.phase == runtime::ContainerPhase::kExited) continue;
    if (api::RunsOnDemand(pod, container.name) || api::IsFilesContainer(pod, container.name)) {
      return &container;
    }
  }
  return nullptr;
}

int64_t HandledSignal(const corev1::Pod& pod, const PodMemory& memory) {
  return std::max(memory.signal_serial,
                  api::ProcessReportOf(pod).value_or(api::ProcessReport()).signal_serial);
}

}  // namespace

std::optional<PodPlan> GateStart(const corev1::Pod& pod,
                                 const std::optional<runtime::PodState>& state,
                                 const PodMemory& memory, std::optional<PodPlan> step) {
  if (!step || step->action != PodPlan::Action::kStartContainer) return step;
  const bool is_first = api::RunsOnDemand(pod, step->container);
  if (!is_first && !api::IsFilesContainer(pod, step->container)) return step;
  if (is_first && step->attempt >= api::RequestedRuns(pod)) return std::nullopt;
  const runtime::ContainerState* user = UserOfKeptFiles(pod, state);
  if (user == nullptr) return step;
  const auto stop = memory.stops.find(user->name);
  if (!is_first || (stop != memory.stops.end() && stop->second.killed)) return std::nullopt;
  PodPlan kill;
  kill.action = PodPlan::Action::kKillContainer;
  kill.container = user->name;
  return kill;
}

ContainerPtr SpecToStart(const corev1::Pod& pod, const std::string& name) {
  ContainerPtr found = FindSpec(pod, name);
  if (found == nullptr || !api::IsFilesContainer(pod, name)) return found;
  auto files = std::make_shared<corev1::Container>(*found);
  files->set_image(pod.spec().containers(0).image());
  *files->mutable_volume_mounts() = pod.spec().containers(0).volume_mounts();
  return files;
}

void EndFailedRun(StartFailure* failure) {
  // A volume may become mountable a moment after its pod was bound.
  constexpr int kMountTries = 3;
  if (failure->reason.empty() && failure->count < kMountTries) return;
  failure->terminal = true;
  failure->reason = "StartError";
}

void ReportProcess(const corev1::Pod& pod, const StatusInputs& inputs, corev1::PodStatus* status) {
  if (!api::IsOnDemand(pod)) return;
  // A new sandbox has no record of the last run, so its report stays.
  api::ProcessReport report = api::ProcessReportOf(pod).value_or(api::ProcessReport());
  report.pid = 0;
  report.signal_serial = HandledSignal(pod, *inputs.memory);
  const auto* state = FindContainer(inputs.state, pod.spec().containers(0).name());
  if (state != nullptr && state->phase != runtime::ContainerPhase::kCreated) {
    report.run = state->attempt + 1;
    if (state->phase == runtime::ContainerPhase::kRunning) report.pid = state->pid;
    report.started_at = std::max(state->started_at, absl::UnixEpoch());
    report.finished_at = std::max(state->finished_at, absl::UnixEpoch());
  }
  const bool running = status->container_statuses(0).state().has_running();
  api::SetCondition(api::kProcessCondition, running ? "True" : "False", "",
                    api::FormatProcessReport(report), inputs.now, status->mutable_conditions());
}

void KillForPressure(const NodeContext& node, const std::string& uid, PodRecord& pod,
                     const std::string& message) {
  if (pod.busy) return;
  node.RecordEvent(pod, "Warning", "Evicted", message);
  node.workers.RunAction(
      uid,
      [runtime = pod.runtime, uid, containers = pod.state->containers] {
        absl::Status result;
        for (const runtime::ContainerState& container : containers) {
          if (container.phase != runtime::ContainerPhase::kRunning) continue;
          result.Update(runtime->KillContainer(uid, container.name));
        }
        return result;
      },
      [](const absl::Status&) {});  // The next check of the pressure tries again.
}

bool SendRequestedSignal(const NodeContext& node, const std::string& uid, PodRecord& pod) {
  const auto& typed = pod.object->As<corev1::Pod>();
  if (!api::IsOnDemand(typed)) return false;
  const api::SignalRequest request = api::SignalRequestOf(typed);
  if (request.serial <= HandledSignal(typed, pod.memory)) return false;
  const std::string& name = typed.spec().containers(0).name();
  const runtime::ContainerState* state = FindContainer(pod.state, name);
  const bool is_current = state != nullptr && state->attempt + 1 == request.run;
  if (is_current && state->phase == runtime::ContainerPhase::kCreated) return false;
  node.workers.RunAction(
      uid,
      [runtime = pod.runtime, uid, name, is_current, signal = request.signal] {
        if (!is_current) return absl::OkStatus();
        return signal == SIGKILL ? runtime->KillContainer(uid, name)
                                 : runtime->SignalContainer(uid, name, signal);
      },
      [&node, uid, serial = request.serial](const absl::Status& status) {
        const PodRecordPtr done = node.Find(uid);
        if (status.ok() || absl::IsNotFound(status)) {
          done->memory.signal_serial = serial;
          return;
        }
        node.logger.Warning("cannot send a signal to pod %s: %s", uid, status.message());
        done->busy = done->paused = true;
        node.loop->PostAfter(kSignalRetry, [&node, alive = node.alive, uid, done] {
          done->busy = done->paused = false;
          if (*alive) node.workers.Sync(uid);
        });
      });
  return true;
}

}  // namespace skiff::node
