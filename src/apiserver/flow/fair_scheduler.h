// Divides the time of an event loop between clients. Each client has a queue of tasks, and the
// client that has used the least time runs next. After a few milliseconds the loop reads its
// sockets again, so a new request waits for about one task however long the other queues are.
//
// Threads: the loop's. Hold it in a shared_ptr, and call Stop() before what its tasks use is gone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <unordered_map>

#include "absl/time/time.h"
#include "base/executor.h"

namespace skiff {
class TaskThread;
}  // namespace skiff

namespace skiff::apiserver {

class FairScheduler : public std::enable_shared_from_this<FairScheduler> {
 public:
  using ClientId = uint64_t;

  // `post_in_turn` runs a task before the loop next polls, as UvExecutor::PostInTurn does.
  FairScheduler(Executor* loop, std::function<void(Executor::Task)> post_in_turn);
  ~FairScheduler();

  // Runs `task` after the client's earlier tasks, and never inline. Any thread.
  void Submit(ClientId id, Executor::Task task);

  // Runs `work` on another thread, and then `done` as the client's next task. The client's other
  // tasks wait meanwhile. If no thread can be started, `work` runs on the loop.
  void Offload(ClientId id, Executor::Task work, Executor::Task done);

  // The transport compresses and encrypts a response outside of any task, so a client with a
  // backlog pauses for the time that this will take.
  void ChargeResponse(ClientId id, size_t bytes);

  // Drops all tasks and waits for offloaded work. On the loop, or once the loop has stopped.
  void Stop();

 private:
  struct Client {
    ClientId id = 0;
    std::deque<Executor::Task> tasks;
    absl::Duration used;        // On the scale of virtual_time_.
    absl::Duration not_before;  // By the monotonic clock.
    int offloaded = 0;          // Jobs that have not finished.
    bool scheduled = false;     // It is in ready_, is running, or has a timer.
  };
  struct Job {
    ClientId id;
    Executor::Task work;
    Executor::Task done;
  };

  Client& ClientOf(ClientId id);
  void MakeReady(Client* client);
  void Run();
  void RunTask(Client* client, absl::Duration* now, absl::Duration* spent);
  void StartJob();
  void FinishJob();

  Executor* const loop_;
  const std::function<void(Executor::Task)> post_in_turn_;
  std::unordered_map<ClientId, Client> clients_;  // Only those with work.
  std::multimap<absl::Duration, Client*> ready_;  // By used time.
  absl::Duration virtual_time_;                   // The used time of the client that ran last.
  bool run_posted_ = false;
  bool stopped_ = false;
  std::deque<Job> jobs_;  // The first one is running.
  std::unique_ptr<TaskThread> job_thread_;
};

}  // namespace skiff::apiserver
