// The lightweight nodes of a process share one loop, and with it one thread. Only so many of their
// pods begin in each turn of the loop. Otherwise a burst of pods would make the turns so long that
// Lease renewals came too late, and the nodes were marked NotReady.
//
// Threads: the loop's.
#pragma once

#include <deque>
#include <utility>

#include "base/uv_executor.h"

namespace skiff::node {

class PodStartQueue {
 public:
  static void Add(UvExecutor* loop, Executor::Task start) {
    thread_local PodStartQueue queue;
    if (queue.waiting_.empty()) queue.PostTurn(loop);
    queue.waiting_.push_back(std::move(start));
  }

 private:
  static constexpr int kStartsPerTurn = 100;

  void PostTurn(UvExecutor* loop) {
    loop->Post([this, loop] {
      for (int i = 0; i < kStartsPerTurn && !waiting_.empty(); ++i) {
        std::move(waiting_.front())();
        waiting_.pop_front();
      }
      if (!waiting_.empty()) PostTurn(loop);
    });
  }

  std::deque<Executor::Task> waiting_;
};

}  // namespace skiff::node
