#include "blobs/periodic_task.h"

#include <algorithm>

#include "base/status.h"

namespace skiff::blobs {

absl::Status PeriodicTask::RunWithin(absl::Duration delay) {
  const MutexLock lock(&mutex_);
  if (stopped_) return absl::OkStatus();
  if (const absl::Duration due = SystemClock().Monotonic() + delay; due < due_) {
    due_ = due;
    changed_.NotifyAll();
  }
  if (thread_ != nullptr) return absl::OkStatus();
  Executor::Task body = [this] { Loop(); };
  SKIFF_ASSIGN_OR_RETURN(thread_, TaskThread::Start(&body));
  return absl::OkStatus();
}

void PeriodicTask::Stop() {
  std::unique_ptr<TaskThread> joined;  // After the lock is released.
  const MutexLock lock(&mutex_);
  stopped_ = true;
  changed_.NotifyAll();
  joined = std::move(thread_);
}

void PeriodicTask::Loop() {
  absl::Duration pause = absl::InfiniteDuration();
  while (true) {
    {
      const MutexLock lock(&mutex_);
      due_ = std::min(due_, SystemClock().Monotonic() + pause);
      while (!stopped_ && SystemClock().Monotonic() < due_) {
        const absl::Duration due = due_;
        changed_.AwaitFor(&mutex_, due - SystemClock().Monotonic(),
                          [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopped_ || due_ != due; });
      }
      if (stopped_) return;
      due_ = absl::InfiniteDuration();
    }
    pause = work_();
  }
}

}  // namespace skiff::blobs
