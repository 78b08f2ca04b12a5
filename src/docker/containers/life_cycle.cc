#include "docker/containers/life_cycle.h"

#include <signal.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/on_demand.h"
#include "base/pod_pause.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "docker/containers/container_record.h"
#include "docker/containers/start_failure.h"

namespace skiff::docker {
namespace {

constexpr int kMostThreads = 64;
constexpr int kStartErrorCode = 128;
// How long a node may take to act on a request.
constexpr absl::Duration kNodeTimeout = absl::Minutes(1);
// How long the holder of a container's lock waits for copies of its files to finish.
constexpr absl::Duration kLeaseTimeout = absl::Seconds(10);

absl::Status NodeTimeout(const Container& container, absl::string_view action) {
  return absl::DeadlineExceededError(absl::StrCat("cannot ", action, " container ", container.name,
                                                  ": the node ", container.pod().spec().node_name(),
                                                  " has not responded"));
}

bool IsActive(const Container& container) {
  return container.running() || container.status == ContainerStatus::kRestarting;
}

bool AwaitsRun(const Container& container) {
  return api::RequestedRuns(container.pod()) > container.runs_started &&
         container.status != ContainerStatus::kDead &&
         container.status != ContainerStatus::kRemoving;
}

absl::Status CheckCanRemove(const Container& container) {
  if (!IsActive(container)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot remove container \"/", container.name, "\": container is ", NameOf(container.status),
      ": stop the container before removing or force remove"));
}

}  // namespace

void LifeCycle::Adopt() {
  const std::vector<EntryPtr> entries = table_->Entries();
  for (const EntryPtr& entry : entries) {
    const Lock lock(table_, entry);
    const ContainerPtr container = table_->Snapshot(entry);
    for (ContainerHooks* hooks : hooks_) hooks->Adopt(*container);
    if (!container->running()) continue;
    entry->open_run = container->runs_started;
    entry->announced = true;
    health_.Begin(entry);
  }
  RunOnLoop(context_.loop, [&] {
    pool_ = std::make_unique<ElasticPool>(kMostThreads);
    for (const EntryPtr& entry : table_->Entries()) {
      const ContainerPtr container = table_->Snapshot(entry);
      // Unlike "unless-stopped", this policy starts a stopped container with the daemon.
      if (container->status == ContainerStatus::kExited &&
          RestartPolicyOf(*container) == "always") {
        RunAfter(absl::ZeroDuration(), [this, entry, name = container->name] {
          const absl::Status started = StartContainer(entry).status();
          if (!started.ok())
            context_.log.Warning("cannot start container %s: %s", name, started.message());
        });
      } else {
        OnChange(entry);
      }
    }
  });
}

void LifeCycle::OnChange(const EntryPtr& entry) {
  if (pool_ == nullptr) return;
  const ContainerPtr container = table_->Snapshot(entry);
  if (container->status == ContainerStatus::kCreated && container->runs_started == 0) return;
  RunAfter(absl::ZeroDuration(), [this, entry] {
    const Lock lock(table_, entry);
    ActOnState(entry);
  });
}

void LifeCycle::RunAfter(absl::Duration delay, std::function<void()> work) {
  if (pool_ == nullptr) return;
  if (delay <= absl::ZeroDuration()) {
    Executor::Task task = work;
    if (pool_->TryRun(&task)) return;
    delay = absl::Seconds(1);  // The host has no thread to spare.
  }
  const auto timer = timers_.emplace(timers_.end());
  *timer = context_.loop->PostAfter(delay, [this, timer, work = std::move(work)] {
    timers_.erase(timer);
    RunAfter(absl::ZeroDuration(), work);
  });
}

void LifeCycle::Stop() {
  std::unique_ptr<ElasticPool> pool;
  RunOnLoop(context_.loop, [&] {
    pool = std::move(pool_);
    for (const Executor::TimerId timer : std::exchange(timers_, {})) context_.loop->Cancel(timer);
  });
  pool.reset();
  health_.Stop();
}

void LifeCycle::Emit(const EntryPtr& entry, const std::string& action,
                     std::map<std::string, std::string> attributes) {
  PublishContainerEvent(context_, *table_->Snapshot(entry), action, std::move(attributes));
}

void LifeCycle::Settle(const EntryPtr& entry) {
  const Lock lock(table_, entry);
  ReportChanges(entry);
}

void LifeCycle::ReportChanges(const EntryPtr& entry) {
  const ContainerPtr container = table_->Snapshot(entry);
  if (container->removed) return;
  if (entry->open_run > 0 && container->runs_ended >= entry->open_run) EndRun(entry);
  if (entry->open_run > 0 || !container->running()) return;
  // An earlier daemon, or an edit of the pod, has requested this run.
  if (const absl::Status begun = BeginRun(entry, container->runs_started); !begun.ok()) {
    context_.log.Warning("container %s: %s", container->name, begun.message());
  }
  AnnounceRun(entry);
}

void LifeCycle::ActOnState(const EntryPtr& entry) {
  ReportChanges(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  if (container->removed || entry->open_run > 0 || context_.stopping->cancelled()) return;
  if (table_->IsPodDeleted(entry)) return FinishRemoval(entry, container->auto_remove);
  if (container->running() || container->runs_ended == 0 || AwaitsRun(*container)) return;
  if (container->status == ContainerStatus::kRestarting) return ScheduleRestart(entry, *container);
  if (!container->auto_remove || entry->removal_holds > 0) return;
  const absl::Status removed = RemoveStopped(entry, /*force=*/true, /*remove_volumes=*/true);
  if (!removed.ok() && !context_.stopping->cancelled()) {
    context_.log.Warning("cannot remove container %s: %s", container->name, removed.message());
  }
}

absl::Status LifeCycle::BeginRun(const EntryPtr& entry, int run) {
  entry->open_run = run;
  entry->announced = false;
  const ContainerPtr container = table_->Snapshot(entry);
  for (ContainerHooks* hooks : hooks_) SKIFF_RETURN_IF_ERROR(hooks->BeforeStart(*container));
  return absl::OkStatus();
}

void LifeCycle::AnnounceRun(const EntryPtr& entry) {
  entry->announced = true;
  health_.Begin(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  for (ContainerHooks* hooks : hooks_) hooks->AfterStart(*container);
  Emit(entry, "start");
}

void LifeCycle::EndRun(const EntryPtr& entry) {
  entry->open_run = 0;
  health_.End(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  for (ContainerHooks* hooks : hooks_) hooks->AfterExit(*container);
  if (!std::exchange(entry->announced, false)) return;
  if (container->oom_killed) Emit(entry, "oom");
  const absl::Duration time =
      std::max(container->finished_at - container->started_at, absl::ZeroDuration());
  Emit(entry, "die",
       {{"exitCode", absl::StrCat(container->exit_code)},
        {"execDuration", absl::StrCat(absl::ToInt64Seconds(time))}});
}

absl::Status LifeCycle::AwaitRun(const EntryPtr& entry, int run) {
  const auto is_decided = [run](const Container& container) {
    return container.runs_started >= run || container.status == ContainerStatus::kDead ||
           container.status == ContainerStatus::kRemoving;
  };
  constexpr absl::Duration kStep = absl::Seconds(1);
  for (absl::Duration waited = kStep;; waited += kStep) {
    const absl::StatusOr<ContainerPtr> decided = table_->Await(entry, is_decided, kStep);
    if (decided.ok()) return ResultOfStart(**decided, run);
    if (!absl::IsDeadlineExceeded(decided.status())) return decided.status();
    SKIFF_RETURN_IF_ERROR(CheckPodProgress(context_, *table_->Snapshot(entry), waited));
  }
}

absl::Status LifeCycle::Run(const EntryPtr& entry, int restart_count) {
  SKIFF_RETURN_IF_ERROR(table_->AwaitNoLeases(entry, kLeaseTimeout));
  const int run = table_->Snapshot(entry)->runs_started + 1;
  const auto request_runs = [&](int runs) {
    return table_->EditPod(entry, [&](corev1::Pod* pod) {
      auto& annotations = *pod->mutable_metadata()->mutable_annotations();
      annotations[api::kRunsAnnotation] = absl::StrCat(runs);
      annotations[kRestartsAnnotation] = absl::StrCat(restart_count);
      annotations.erase(kPausedAnnotation);
      if (runs < run) annotations[kStoppedRunAnnotation] = absl::StrCat(runs);
      return absl::OkStatus();
    });
  };
  absl::Status result = BeginRun(entry, run);
  if (result.ok()) result = request_runs(run).status();
  // A restart by policy stays requested while its node is away; ReportChanges announces it.
  const bool stays_requested = result.ok() && restart_count > 0;
  if (result.ok()) result = AwaitRun(entry, run);
  if (result.ok()) {
    AnnounceRun(entry);
    return result;
  }
  if (context_.stopping->cancelled()) return result;
  if (!stays_requested && table_->Snapshot(entry)->runs_started < run) {
    request_runs(run - 1).IgnoreError();
    table_->EditSnapshot(entry, [&](Container* container) {
      container->error = std::string(result.message());
      container->exit_code = kStartErrorCode;
    });
  }
  EndRun(entry);
  return result;
}

void LifeCycle::ScheduleRestart(const EntryPtr& entry, const Container& container) {
  const int run = container.runs_ended + 1;
  if (std::exchange(entry->restart_run, run) == run) return;
  entry->restart_delay =
      NextRestartDelay(entry->restart_delay, container.finished_at - container.started_at);
  const auto restart = [this, entry, run] {
    if (!table_->AwaitNoLeases(entry, absl::InfiniteDuration()).ok()) return;
    const Lock lock(table_, entry);
    const ContainerPtr now = table_->Snapshot(entry);
    if (now->status != ContainerStatus::kRestarting || now->runs_started >= run) return;
    const absl::Status started = Run(entry, now->restart_count + 1);
    if (!started.ok() && !context_.stopping->cancelled()) {
      context_.log.Warning("cannot restart container %s: %s", now->name, started.message());
    }
  };
  RunOnLoop(context_.loop, [&] { RunAfter(entry->restart_delay, restart); });
}

absl::StatusOr<bool> LifeCycle::StartContainer(const EntryPtr& entry,
                                               const std::function<bool()>& cancelled) {
  if (!IsActive(*table_->Snapshot(entry))) {
    SKIFF_RETURN_IF_ERROR(table_->AwaitNoLeases(entry, absl::InfiniteDuration(), cancelled));
  }
  const Lock lock(table_, entry);
  ReportChanges(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  if (container->paused()) {
    return absl::FailedPreconditionError("cannot start a paused container, try unpause instead");
  }
  if (IsActive(*container)) return false;
  if (container->status == ContainerStatus::kDead ||
      container->status == ContainerStatus::kRemoving) {
    return ResultOfStart(*container, container->runs_started + 1);
  }
  if (entry->open_run > 0) EndRun(entry);  // It has exited since ReportChanges.
  entry->restart_delay = absl::ZeroDuration();
  const absl::Status started = Run(entry, /*restart_count=*/0);
  if (started.ok()) return true;
  if (container->auto_remove && !context_.stopping->cancelled()) {
    RemoveStopped(entry, /*force=*/true, /*remove_volumes=*/true).IgnoreError();
  }
  return started;
}

absl::StatusOr<int> LifeCycle::Signal(const EntryPtr& entry, int signal, bool stops) {
  ReportChanges(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  if (!IsActive(*container)) return 0;
  const api::SignalRequest request{api::SignalRequestOf(container->pod()).serial + 1,
                                   container->runs_started, signal};
  const auto edit = [&](corev1::Pod* pod) {
    auto& annotations = *pod->mutable_metadata()->mutable_annotations();
    annotations[api::kSignalAnnotation] = api::FormatSignalRequest(request);
    if (stops) {
      annotations[kStoppedRunAnnotation] = absl::StrCat(request.run);
      annotations[api::kRunsAnnotation] = absl::StrCat(request.run);
      annotations.erase(kPausedAnnotation);
    }
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(table_->EditPod(entry, edit).status());
  if (container->running()) Emit(entry, "kill", {{"signal", absl::StrCat(signal)}});
  // The next request replaces this one, so it must not be made before this one is handled.
  const auto is_handled = [&request](const Container& now) {
    const auto report = api::ProcessReportOf(now.pod());
    return now.runs_ended >= request.run || (report && report->signal_serial >= request.serial);
  };
  const absl::Status handled = table_->Await(entry, is_handled, kNodeTimeout).status();
  if (absl::IsDeadlineExceeded(handled)) return NodeTimeout(*container, "signal");
  SKIFF_RETURN_IF_ERROR(handled);
  return request.run;
}

absl::Status LifeCycle::AwaitExit(const EntryPtr& entry, int run, absl::Duration timeout) {
  const auto has_ended = [run](const Container& container) { return container.runs_ended >= run; };
  const absl::Status ended = table_->Await(entry, has_ended, timeout).status();
  return absl::IsDeadlineExceeded(ended) ? NodeTimeout(*table_->Snapshot(entry), "kill") : ended;
}

absl::StatusOr<bool> LifeCycle::StopContainer(const EntryPtr& entry, std::optional<int> signal,
                                              std::optional<absl::Duration> timeout) {
  const ContainerPtr container = table_->Snapshot(entry);
  int run = 0;
  {
    const Lock lock(table_, entry);
    SKIFF_ASSIGN_OR_RETURN(run, Signal(entry, signal.value_or(StopSignalOf(*container)), true));
  }
  if (run == 0) return false;
  // Without the lock, so that a kill request need not wait for the timeout.
  const absl::Status ended = AwaitExit(entry, run, timeout.value_or(StopTimeoutOf(*container)));
  if (!ended.ok() && !absl::IsDeadlineExceeded(ended)) return ended;
  const Lock lock(table_, entry);
  if (table_->Snapshot(entry)->runs_ended < run) {
    SKIFF_RETURN_IF_ERROR(Signal(entry, SIGKILL, true).status());
    SKIFF_RETURN_IF_ERROR(AwaitExit(entry, run, kNodeTimeout));
  }
  ReportChanges(entry);
  Emit(entry, "stop");
  return true;
}

absl::Status LifeCycle::Restart(const EntryPtr& entry, std::optional<int> signal,
                                std::optional<absl::Duration> timeout) {
  const auto hold_removal = [&](int change) {
    const Lock lock(table_, entry);
    entry->removal_holds += change;
    if (change < 0) ActOnState(entry);
  };
  hold_removal(1);
  absl::Status result = StopContainer(entry, signal, timeout).status();
  if (result.ok()) result = StartContainer(entry).status();
  if (result.ok()) Emit(entry, "restart");
  hold_removal(-1);
  return result;
}

absl::Status LifeCycle::Kill(const EntryPtr& entry, int signal) {
  const Lock lock(table_, entry);
  const ContainerPtr container = table_->Snapshot(entry);
  const bool stops = signal == SIGKILL || signal == StopSignalOf(*container);
  SKIFF_ASSIGN_OR_RETURN(const int run, Signal(entry, signal, stops));
  if (run == 0) {
    return absl::FailedPreconditionError(absl::StrCat("cannot kill container: ", container->name,
                                                      ": container ", container->id,
                                                      " is not running"));
  }
  if (signal == SIGKILL) SKIFF_RETURN_IF_ERROR(AwaitExit(entry, run, kNodeTimeout));
  ReportChanges(entry);
  return absl::OkStatus();
}

absl::Status LifeCycle::Remove(const EntryPtr& entry, bool force, bool remove_volumes) {
  const Lock lock(table_, entry);
  ReportChanges(entry);
  const ContainerPtr container = table_->Snapshot(entry);
  if (container->removed) return absl::OkStatus();
  if (!force) SKIFF_RETURN_IF_ERROR(CheckCanRemove(*container));
  // If the node does not respond, deleting the pod kills the container when the node returns.
  const absl::StatusOr<int> run = Signal(entry, SIGKILL, /*stops=*/true);
  if (run.ok() && *run > 0) AwaitExit(entry, *run, kNodeTimeout).IgnoreError();
  ReportChanges(entry);
  return RemoveStopped(entry, force, remove_volumes || container->auto_remove);
}

absl::Status LifeCycle::RemoveStopped(const EntryPtr& entry, bool force, bool remove_volumes) {
  const absl::Status unused = table_->AwaitNoLeases(entry, kLeaseTimeout);
  if (!force) SKIFF_RETURN_IF_ERROR(unused);
  const ContainerPtr container = table_->Snapshot(entry);
  for (ContainerHooks* hooks : hooks_) hooks->BeforeRemove(*container);
  // With a grace period, the object stays until the node has released the image and the volumes.
  SKIFF_RETURN_IF_ERROR(table_->DeletePod(entry, /*grace_seconds=*/1));
  absl::Status deleted = table_->AwaitPodDeleted(entry, kNodeTimeout);
  if (absl::IsDeadlineExceeded(deleted) && force) {
    SKIFF_RETURN_IF_ERROR(table_->DeletePod(entry, /*grace_seconds=*/0));
    deleted = table_->AwaitPodDeleted(entry, kNodeTimeout);
  }
  if (absl::IsDeadlineExceeded(deleted)) return NodeTimeout(*container, "remove");
  SKIFF_RETURN_IF_ERROR(deleted);
  FinishRemoval(entry, remove_volumes);
  return absl::OkStatus();
}

void LifeCycle::FinishRemoval(const EntryPtr& entry, bool remove_volumes) {
  if (entry->open_run > 0) EndRun(entry);
  // Hooks that look for the users of a volume or network must not find this container any more.
  table_->Erase(entry);
  Container last = *table_->Snapshot(entry);
  last.removed = true;
  for (ContainerHooks* hooks : hooks_) hooks->AfterRemove(last, remove_volumes);
  Emit(entry, "destroy");
  table_->EditSnapshot(entry, [](Container* container) { container->removed = true; });
}

}  // namespace skiff::docker
