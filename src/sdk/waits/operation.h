// A long wait as a state machine, so that it needs no thread of its own.
//
// The caller repeats Step, which makes a few requests and never waits for the cluster to change.
// Between two steps it sleeps until the Wakeup is raised or `retry_in` has passed. AwaitItem does
// that on the calling thread, and capi/operation.h does it behind a file descriptor.
//
// Threads: one at a time uses an Operation, and never a loop of the cluster. Any may use a Wakeup
// or an Inbox. Step and Cancel need the cluster to exist; the destructor does not.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/clock.h"
#include "base/host_call.h"
#include "base/mutex.h"
#include "base/status.h"

namespace skiff::sdk {

// A point in real time, also for a cluster on a virtual clock.
class WaitDeadline {
 public:
  explicit WaitDeadline(absl::Duration timeout) : end_(SystemClock().Monotonic() + timeout) {}
  absl::Duration left() const {
    return std::max(end_ - SystemClock().Monotonic(), absl::ZeroDuration());
  }
  bool passed() const { return left() == absl::ZeroDuration(); }

 private:
  absl::Duration end_;
};

// Tells the caller of an operation that the next step is due.
class Wakeup {
 public:
  void Raise() {
    MutexLock lock(&mutex_);
    raised_ = true;
    changed_.NotifyAll();
    if (listener_) listener_();
  }
  // Returns when it is raised, or after `limit`, and lowers it.
  void WaitFor(absl::Duration limit) {
    MutexLock lock(&mutex_);
    changed_.AwaitFor(&mutex_, limit, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return raised_; });
    raised_ = false;
  }
  // Raise calls `listener`, which must not block. The previous one is not running on return.
  void SetListener(std::function<void()> listener) {
    MutexLock lock(&mutex_);
    listener_ = std::move(listener);
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  bool raised_ ABSL_GUARDED_BY(mutex_) = false;
  std::function<void()> listener_ ABSL_GUARDED_BY(mutex_);
};

// Carries what the callbacks of a watch or a stream receive to the next step.
template <typename Message>
class Inbox {
 public:
  explicit Inbox(std::shared_ptr<Wakeup> wakeup) : wakeup_(std::move(wakeup)) {}

  void Push(Message message) {
    {
      MutexLock lock(&mutex_);
      messages_.push_back(std::move(message));
    }
    wakeup_->Raise();
  }
  void End(absl::Status why) {
    {
      MutexLock lock(&mutex_);
      end_ = std::move(why);
    }
    wakeup_->Raise();
  }
  std::optional<Message> Take() {
    MutexLock lock(&mutex_);
    if (messages_.empty()) return std::nullopt;
    std::optional<Message> first = std::move(messages_.front());
    messages_.pop_front();
    return first;
  }
  // Returns why the source has ended, once every message has been taken.
  std::optional<absl::Status> end() {
    MutexLock lock(&mutex_);
    return messages_.empty() ? end_ : std::nullopt;
  }
  // The same for a watch, whose end is always an error. OK while the watch is open.
  absl::Status WatchStatus() {
    const std::optional<absl::Status> why = end();
    if (!why.has_value()) return absl::OkStatus();
    return why->ok() ? absl::UnavailableError("the watch has ended") : *why;
  }

 private:
  const std::shared_ptr<Wakeup> wakeup_;
  Mutex mutex_;
  std::deque<Message> messages_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
};

enum class StepState { kPending, kItem, kDone, kNeedsInput };

template <typename Item>
struct StepResult {
  static StepResult Pending(absl::Duration retry_in) { return {StepState::kPending, retry_in, {}}; }
  static StepResult Of(Item item) { return {StepState::kItem, {}, std::move(item)}; }
  static StepResult Done() { return {StepState::kDone, {}, {}}; }

  StepState state;
  absl::Duration retry_in;  // The next step is due after this long, even without a wakeup.
  std::optional<Item> item;
};

template <typename Item>
class Operation {
 public:
  using Result = StepResult<Item>;

  virtual ~Operation() = default;

  // An error ends the operation. A step that is not due does no harm.
  virtual absl::StatusOr<Result> Step() = 0;
  // Removes what the operation has created for its own use. No step follows.
  virtual void Cancel() {}

  const std::shared_ptr<Wakeup>& wakeup() const { return wakeup_; }

 private:
  const std::shared_ptr<Wakeup> wakeup_ = std::make_shared<Wakeup>();
};

// Runs steps on this thread until one is not pending, or until `limit` has passed.
template <typename Item>
absl::StatusOr<StepResult<Item>> AwaitStep(Operation<Item>& operation, absl::Duration limit) {
  return OnLargeStack([&]() -> absl::StatusOr<StepResult<Item>> {
    for (const WaitDeadline deadline(limit);;) {
      SKIFF_ASSIGN_OR_RETURN(StepResult<Item> step, operation.Step());
      if (step.state != StepState::kPending || deadline.passed()) return step;
      operation.wakeup()->WaitFor(std::min(step.retry_in, deadline.left()));
    }
  });
}

// Blocks until the operation has its next item.
template <typename Item>
absl::StatusOr<Item> AwaitItem(Operation<Item>& operation) {
  SKIFF_ASSIGN_OR_RETURN(StepResult<Item> step, AwaitStep(operation, absl::InfiniteDuration()));
  if (!step.item.has_value()) return absl::InternalError("the operation ended without a result");
  return *std::move(step.item);
}

}  // namespace skiff::sdk
