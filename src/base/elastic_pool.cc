#include "base/elastic_pool.h"

#include <algorithm>
#include <utility>

#include "base/exit_pause.h"
#include "base/host_call.h"
#include "base/thread.h"

namespace skiff {

ElasticPool::~ElasticPool() {
  MutexLock lock(&mutex_);
  closing_ = true;
  work_added_.NotifyAll();
  thread_exited_.Await(&mutex_,
                       [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return threads_.empty(); });
  if (last_exited_.joinable()) last_exited_.join();
}

void ElasticPool::Run(Executor::Task work) {
  if (!TryRun(&work)) std::move(work)();
}

bool ElasticPool::TryRun(Executor::Task* work) {
  {
    MutexLock lock(&mutex_);
    if (queue_.size() >= idle_ && threads_.size() < max_threads_) StartThread();
    if (threads_.empty()) return false;
    queue_.push_back(std::move(*work));
  }
  // Outside the lock: a woken thread often preempts this one, and would block on it at once.
  work_added_.NotifyOne();
  return true;
}

void ElasticPool::StartThread() {
  Executor::Task loop = [this] {
    while (Executor::Task work = Take()) {
      const ActiveWork active;
      ReserveStandardDescriptors();
      std::move(work)();
    }
  };
  auto thread = TryStartThread("skiff-elastic", &loop);
  if (thread.ok()) threads_.push_back(*std::move(thread));
}

Executor::Task ElasticPool::Take() {
  MutexLock lock(&mutex_);
  ++idle_;
  work_added_.AwaitFor(&mutex_, absl::Seconds(1), [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return closing_ || !queue_.empty();
  });
  --idle_;
  if (!queue_.empty()) {
    Executor::Task work = std::move(queue_.front());
    queue_.pop_front();
    return work;
  }
  const auto self = std::find_if(threads_.begin(), threads_.end(), [](const std::thread& thread) {
    return thread.get_id() == std::this_thread::get_id();
  });
  if (last_exited_.joinable()) last_exited_.join();
  last_exited_ = std::move(*self);
  threads_.erase(self);
  thread_exited_.NotifyAll();
  return nullptr;
}

}  // namespace skiff
