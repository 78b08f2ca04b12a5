// A work pool for tasks that mostly wait for the kernel. It starts a thread when all of its threads
// are busy, and a thread exits after a second without work, so an idle pool has none.
//
// Threads: Run from any. A new thread inherits the namespaces of the thread that called Run.
#pragma once

#include <deque>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "base/executor.h"
#include "base/mutex.h"

namespace skiff {

class ElasticPool final : public WorkPool {
 public:
  explicit ElasticPool(int max_threads) : max_threads_(max_threads) {}
  // Finishes the work that was given, then joins. Every call of Run must have returned.
  ~ElasticPool() override;
  // If the pool has no thread and cannot start one, the work runs on the calling thread.
  void Run(Executor::Task work) override;
  // In that case returns false instead, and leaves `*work` with the caller.
  bool TryRun(Executor::Task* work);

 private:
  void StartThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns null when the calling thread is to exit.
  Executor::Task Take();

  const size_t max_threads_;
  Mutex mutex_;
  CondVar work_added_;
  CondVar thread_exited_;
  std::deque<Executor::Task> queue_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::thread> threads_ ABSL_GUARDED_BY(mutex_);
  std::thread last_exited_ ABSL_GUARDED_BY(mutex_);  // Joined by the next thread that exits.
  size_t idle_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff
