// Starts threads on a host that may have run out of PIDs, memory or file descriptors. Threads start
// with every signal blocked, because signals belong to the host program.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/executor.h"

namespace skiff {

// Runs `*body` on a new thread named `name`. kResourceExhausted leaves `*body` with the caller.
absl::StatusOr<std::thread> TryStartThread(const std::string& name, Executor::Task* body);

// Calls `attempt` until it succeeds, with pauses, and reports the first failure on standard error.
// For callers that cannot return an error. It must not be called on the kubelet's event loop,
// which has to stop the pod that holds the resource.
void WaitForResource(absl::FunctionRef<absl::Status()> attempt);

// Checks that the process can start that many more threads and open that many more files now.
// kResourceExhausted.
absl::Status CheckSpareResources(int threads, int descriptors);

// The same check for one more UvExecutor, whose constructor waits for its resources.
absl::Status CheckEventLoopCanStart();

// A thread for one task. The destructor joins it.
class TaskThread {
 public:
  // Fails as TryStartThread does.
  static absl::StatusOr<std::unique_ptr<TaskThread>> Start(Executor::Task* body);
  explicit TaskThread(std::thread thread) : thread_(std::move(thread)) {}
  ~TaskThread() { thread_.join(); }

 private:
  std::thread thread_;
};

}  // namespace skiff
