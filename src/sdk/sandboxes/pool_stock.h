// What a warm pool's thread and its callers share: the sandboxes that are ready, and who waits.
// It makes no requests.
//
// Threads: any.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "sdk/sandboxes/pool_member.h"
#include "skiff/sandbox_pool.h"

namespace skiff::sdk {

class PoolStock : public std::enable_shared_from_this<PoolStock> {
 public:
  explicit PoolStock(size_t size) : size_(size) {}

  // Is raised when the pool's thread has work.
  const std::shared_ptr<Wakeup>& wakeup() const { return wakeup_; }
  std::atomic<bool>* checks_nodes() { return &checks_nodes_; }
  SandboxPoolStatus Status() const;

  // Returns the sandbox that has waited longest, or null. It keeps its place until EndTake.
  absl::StatusOr<std::unique_ptr<PoolMember>> Take();
  enum class Outcome { kAcquired, kDefective, kUndecided };
  void EndTake(std::unique_ptr<PoolMember> member, Outcome outcome);
  // As SandboxPool::Wait. The one item is `count`.
  std::unique_ptr<Operation<size_t>> WaitFor(size_t count, absl::Duration timeout);

  // The rest is for the pool's thread.

  // Returns true, and counts a start, if one is due. Otherwise lowers `*retry_in` to the time after
  // which that or TakeDiscarded may change without a wakeup.
  bool BeginStart(absl::Duration* retry_in);
  void OnStarted(std::unique_ptr<PoolMember> member);
  // Ends the waits that the other starts cannot satisfy, unless the failure may pass by itself.
  void OnStartFailed(const absl::Status& why);
  // Sets what a timeout says that the starts are waiting for.
  void SetProgress(std::string text);
  // Discards a sandbox that has ended, if it is among those that are ready.
  void Discard(const std::string& name);
  // Returns the names of the pods to delete, including those that have waited too long.
  std::vector<std::string> TakeDiscarded();

  // Discards every sandbox, and ends all calls with `why`. Only the first call counts.
  void End(const absl::Status& why);
  bool ended() const;

 private:
  class CountWait;
  struct Waiter {
    size_t count = 0;
    std::shared_ptr<Wakeup> wakeup;
    absl::Status failure;
  };

  void WakeWaiters() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t size_;
  const std::shared_ptr<Wakeup> wakeup_ = std::make_shared<Wakeup>();
  std::atomic<bool> checks_nodes_ = true;
  mutable Mutex mutex_;
  std::deque<std::unique_ptr<PoolMember>> ready_ ABSL_GUARDED_BY(mutex_);  // The oldest first.
  size_t starting_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::string> discarded_ ABSL_GUARDED_BY(mutex_);
  std::vector<Waiter*> waiters_ ABSL_GUARDED_BY(mutex_);
  WaitDeadline next_start_ ABSL_GUARDED_BY(mutex_){absl::ZeroDuration()};
  absl::Duration backoff_ ABSL_GUARDED_BY(mutex_);
  std::string last_error_ ABSL_GUARDED_BY(mutex_);
  std::string progress_ ABSL_GUARDED_BY(mutex_);
  absl::Status end_ ABSL_GUARDED_BY(mutex_);  // Not OK once the pool has ended.
};

}  // namespace skiff::sdk
