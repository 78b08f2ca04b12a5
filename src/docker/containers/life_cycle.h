// Starts, stops and removes containers, and reacts when they exit: hooks, events, restart policies
// and automatic removal.
//
// Threads: any but the loop's, unless a comment says otherwise; calls block.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/elastic_pool.h"
#include "docker/containers/container_table.h"
#include "docker/containers/containers.h"
#include "docker/containers/health_monitor.h"

namespace skiff::docker {

class LifeCycle {
 public:
  LifeCycle(const Context& context, ContainerTable* table,
            const std::vector<ContainerHooks*>* hooks)
      : context_(context), table_(table), hooks_(*hooks), health_(context, table) {}

  // Takes over the containers in the table, and reacts to their changes from then on.
  void Adopt();
  // Call on the loop.
  void OnChange(const EntryPtr& entry);
  // Call after ContainerTable::Interrupt.
  void Stop();

  // These two return whether the container was not in that state already. `cancelled` ends a
  // wait for other requests that are using the container's files.
  absl::StatusOr<bool> StartContainer(const EntryPtr& entry,
                                      const std::function<bool()>& cancelled = {});
  // Sends the signal, and SIGKILL after the timeout. The defaults are the container's.
  absl::StatusOr<bool> StopContainer(const EntryPtr& entry, std::optional<int> signal,
                                     std::optional<absl::Duration> timeout);
  absl::Status Restart(const EntryPtr& entry, std::optional<int> signal,
                       std::optional<absl::Duration> timeout);
  // After SIGKILL, waits for the exit. kFailedPrecondition: the container is not running.
  absl::Status Kill(const EntryPtr& entry, int signal);
  // kFailedPrecondition: it is running, and `force` is false.
  absl::Status Remove(const EntryPtr& entry, bool force, bool remove_volumes);
  // Returns once hooks and events have followed the container's current state.
  void Settle(const EntryPtr& entry);

 private:
  using Lock = ContainerTable::Lock;

  // Runs `work` on the pool, unless Stop comes first. Call on the loop.
  void RunAfter(absl::Duration delay, std::function<void()> work);

  // The methods from here on need the container's lock.
  void ReportChanges(const EntryPtr& entry);
  void ActOnState(const EntryPtr& entry);
  absl::Status BeginRun(const EntryPtr& entry, int run);
  void AnnounceRun(const EntryPtr& entry);
  void EndRun(const EntryPtr& entry);
  absl::Status Run(const EntryPtr& entry, int restart_count);
  absl::Status AwaitRun(const EntryPtr& entry, int run);
  void ScheduleRestart(const EntryPtr& entry, const Container& container);
  // Signals the current run, if there is one, and returns its number or 0. `stops` keeps the
  // restart policy from applying.
  absl::StatusOr<int> Signal(const EntryPtr& entry, int signal, bool stops);
  absl::Status AwaitExit(const EntryPtr& entry, int run, absl::Duration timeout);
  absl::Status RemoveStopped(const EntryPtr& entry, bool force, bool remove_volumes);
  void FinishRemoval(const EntryPtr& entry, bool remove_volumes);
  void Emit(const EntryPtr& entry, const std::string& action,
            std::map<std::string, std::string> attributes = {});

  const Context& context_;
  ContainerTable* const table_;
  const std::vector<ContainerHooks*>& hooks_;
  HealthMonitor health_;
  // These two belong to the loop. The pool exists from Adopt to Stop.
  std::unique_ptr<ElasticPool> pool_;
  std::list<Executor::TimerId> timers_;
};

}  // namespace skiff::docker
