// The daemon's view of its containers: an informer of their pods, their names, waits for their
// state, and one lock for each, which orders the steps of its life cycle.
//
// Threads: any but the loop's, unless a comment says otherwise; calls may block.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/mutex.h"
#include "client/informer.h"
#include "docker/containers/container.h"
#include "docker/core/context.h"

namespace skiff::docker {

// One container. It stays valid after its removal.
class ContainerEntry {
 public:
  // These belong to the holder of the container's lock.
  int open_run = 0;        // The run that hooks have been told of, until they are told of its exit.
  bool announced = false;  // The run's process has started.
  int restart_run = 0;     // The run for which a restart delay has begun.
  absl::Duration restart_delay;
  int removal_holds = 0;  // Restart requests, during which an exit removes nothing.

 private:
  friend class ContainerTable;
  // These belong to the table's mutex.
  ContainerPtr snapshot_;     // Null while the container is being created.
  std::string claimed_name_;  // The name that a create or rename request is about to store.
  bool locked_ = false;
  bool pod_deleted_ = false;
  int leases_ = 0;
};
using EntryPtr = std::shared_ptr<ContainerEntry>;

class ContainerTable {
 public:
  // Holds a container's lock. Waiting for it cannot be interrupted, but all that a holder waits for
  // can.
  class Lock {
   public:
    Lock(ContainerTable* table, EntryPtr entry);
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

   private:
    ContainerTable* const table_;
    const EntryPtr entry_;
  };

  // `on_change` runs on the loop after Start, when a container's status or runs have changed.
  ContainerTable(const Context& context, std::function<void(const EntryPtr&)> on_change)
      : context_(context), on_change_(std::move(on_change)) {}

  // Returns once the containers that exist are known.
  absl::Status Start();
  // Ends all waits, also later ones, with kUnavailable. Does not block.
  void Interrupt();
  void Stop();

  // As Containers::Find. These three do not block, and the loop may call them.
  absl::StatusOr<EntryPtr> Find(absl::string_view name_or_id) const;
  std::vector<EntryPtr> Entries() const;
  ContainerPtr Snapshot(const EntryPtr& entry) const;
  bool IsPodDeleted(const EntryPtr& entry) const;
  // As Containers::Await.
  absl::StatusOr<ContainerPtr> Await(const EntryPtr& entry,
                                     absl::FunctionRef<bool(const Container&)> done,
                                     absl::Duration timeout = absl::InfiniteDuration(),
                                     const std::function<bool()>& cancelled = {});
  absl::Status AwaitPodDeleted(const EntryPtr& entry, absl::Duration timeout);

  // Adds an entry that lookups do not find until CreatePod. kAlreadyExists: the name is in use.
  absl::StatusOr<EntryPtr> Reserve(const std::string& id, const std::string& name);
  // Keeps others from taking the name, until the next call; "" only releases the last one.
  absl::Status ClaimName(const EntryPtr& entry, const std::string& name);
  // Drops the entry, so that lookups do not find it.
  void Erase(const EntryPtr& entry);

  absl::StatusOr<ContainerPtr> CreatePod(const EntryPtr& entry, corev1::Pod pod);
  // Writes the pod, or one of its subresources. `edit` is called again after a conflict.
  absl::StatusOr<ContainerPtr> EditPod(const EntryPtr& entry,
                                       absl::FunctionRef<absl::Status(corev1::Pod*)> edit,
                                       const std::string& subresource = "");
  absl::Status DeletePod(const EntryPtr& entry, int64_t grace_seconds);
  // Changes what is not stored in the pod. The loop may call it. `edit` runs under the mutex.
  ContainerPtr EditSnapshot(const EntryPtr& entry, absl::FunctionRef<void(Container*)> edit);

  // Counts the users of a container's files.
  void AddLeases(const EntryPtr& entry, int count);
  absl::Status AwaitNoLeases(const EntryPtr& entry, absl::Duration timeout,
                             const std::function<bool()>& cancelled = {});

 private:
  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now);
  // Returns whether the status or the runs have changed.
  bool Apply(ContainerEntry& entry, const api::ObjectPtr& pod, bool deleted)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<ContainerPtr> Commit(const EntryPtr& entry, client::Write write);
  absl::Status CheckNameIsFree(const std::string& name) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Wait(absl::FunctionRef<bool()> done, absl::Duration timeout)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Context& context_;
  const std::function<void(const EntryPtr&)> on_change_;
  std::unique_ptr<client::Informer> informer_;  // Belongs to the loop.
  mutable Mutex mutex_;
  CondVar changed_;
  std::map<std::string, EntryPtr, std::less<>> entries_ ABSL_GUARDED_BY(mutex_);  // By ID.
  std::map<std::string, EntryPtr> by_pod_name_ ABSL_GUARDED_BY(mutex_);
  bool synced_ ABSL_GUARDED_BY(mutex_) = false;
  bool interrupted_ ABSL_GUARDED_BY(mutex_) = false;
};

// Publishes a container event. It does not block.
void PublishContainerEvent(const Context& context, const Container& container,
                           const std::string& action,
                           std::map<std::string, std::string> attributes = {});

}  // namespace skiff::docker
