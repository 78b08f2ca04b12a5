// Threads for tasks that block for a long time, such as exec sessions and image builds.
//
// Threads: any.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "base/status.h"
#include "base/thread.h"

namespace skiff::sdk {

class TaskThreads {
 public:
  // Runs `task` on a thread of its own. kResourceExhausted.
  absl::Status Start(Executor::Task task) {
    const MutexLock lock(&mutex_);
    running_.remove_if([](const Running& each) { return each.ended->load(); });
    auto ended = std::make_shared<std::atomic<bool>>(false);
    Executor::Task body = [task = std::move(task), ended]() mutable {
      std::exchange(task, nullptr)();
      *ended = true;
    };
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<TaskThread> thread, TaskThread::Start(&body));
    running_.push_back({std::move(ended), std::move(thread)});
    return absl::OkStatus();
  }

  // Waits for the tasks that have been started.
  void Join() {
    std::list<Running> running;
    const MutexLock lock(&mutex_);
    running.swap(running_);
  }

 private:
  struct Running {
    std::shared_ptr<std::atomic<bool>> ended;
    std::unique_ptr<TaskThread> thread;
  };

  Mutex mutex_;
  std::list<Running> running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::sdk
