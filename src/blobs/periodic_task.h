// Repeats blocking work on a thread of its own, which starts with the first call of RunWithin.
//
// Threads: any. Stop and the destructor must not be called from the work.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/thread.h"

namespace skiff::blobs {

class PeriodicTask {
 public:
  // `work` returns the pause before its next run, which may be infinite.
  explicit PeriodicTask(std::function<absl::Duration()> work) : work_(std::move(work)) {}
  ~PeriodicTask() { Stop(); }

  // Makes a run begin after at most `delay`. kResourceExhausted: the thread cannot start.
  absl::Status RunWithin(absl::Duration delay);
  // Waits for a run that is under way. None follows.
  void Stop();

 private:
  void Loop();

  const std::function<absl::Duration()> work_;
  Mutex mutex_;
  CondVar changed_;
  absl::Duration due_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();  // Monotonic.
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<TaskThread> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::blobs
