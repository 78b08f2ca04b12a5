// The concurrency limits of API Priority and Fairness. A request occupies seats of its priority
// level while it executes. When a level is full, requests wait in one queue for each flow, and the
// flow that occupies the fewest seats goes first.
//
// Threads: any. All API threads of a server share one pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "base/metrics.h"
#include "base/mutex.h"

namespace skiff::apiserver {

// What a PriorityLevelConfiguration specifies.
struct LevelLimits {
  std::string name;
  bool exempt = false;
  int64_t shares = 0;
  int64_t lendable_percent = 0;
  std::optional<int64_t> borrowing_percent;  // None: no limit.
  // How many requests may wait, of one flow and in all. Both are 0 if the level rejects instead.
  size_t flow_queue_length = 0;
  size_t level_queue_length = 0;
};

class SeatPool {
 public:
  // kube-apiserver's default: --max-requests-inflight plus --max-mutating-requests-inflight.
  static constexpr int64_t kServerSeats = 600;

  class Level;

  // One request's claim. Pass it to Release before it is destroyed.
  struct Ticket {
    uint64_t flow = 0;
    bool distinguished = false;  // Its FlowSchema has a flow for each user or namespace.
    int64_t seats = 1;           // Acquire lowers it to fit the level.
    // Called once when a queued ticket gets its seats: on any thread, with the pool locked.
    std::function<void()> on_granted;

    // The pool's own.
    std::shared_ptr<Level> level;
    bool granted = false;
  };
  enum class Outcome { kGranted, kQueued, kQueueFull, kConcurrencyLimit };

  // `metrics` outlives it.
  explicit SeatPool(Metrics* metrics) : metrics_(metrics) {}

  // Replaces the levels. `read` runs with the pool locked, so the last caller has read the newest
  // configuration. Requests of a level that is gone finish under its old limits.
  void Configure(absl::FunctionRef<std::vector<LevelLimits>()> read);

  // A level that does not exist has no limit. `now` is by the monotonic clock.
  Outcome Acquire(const std::string& level_name, absl::Duration now, Ticket* ticket);
  // Frees the ticket's seats, or removes it from its queue. Idempotent.
  void Release(Ticket* ticket);

 private:
  void Rebalance() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Metrics* const metrics_;
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<Level>> levels_ ABSL_GUARDED_BY(mutex_);
  absl::Duration period_start_ ABSL_GUARDED_BY(mutex_) = -absl::InfiniteDuration();
};

}  // namespace skiff::apiserver
