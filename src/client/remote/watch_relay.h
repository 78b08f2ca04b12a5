// Passes a watch that runs on one loop to a sink on the caller's executor.
//
// Threads: Events and End on the watch's loop; the handle is destroyed on the caller's executor.
#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "client/client.h"

namespace skiff::client {

class WatchRelay : public std::enable_shared_from_this<WatchRelay> {
 public:
  WatchRelay(Executor* reply_on, WatchSink sink) : reply_on_(reply_on), sink_(std::move(sink)) {}

  // Returns the caller's handle. Destroying it silences the sink and runs `close` on `loop`.
  std::unique_ptr<Watch> Handle(Executor* loop, Executor::Task close) {
    return std::make_unique<Closer>(shared_from_this(), loop, std::move(close));
  }

  void Events(std::vector<WatchEvent> events) {
    if (!open_ || events.empty()) return;
    reply_on_->Post([self = shared_from_this(), events = std::move(events)]() mutable {
      if (self->open_) self->sink_.on_events(std::move(events));
    });
  }

  void End(absl::Status why) {
    if (!open_) return;
    reply_on_->Post([self = shared_from_this(), why = std::move(why)] {
      if (self->open_.exchange(false)) self->sink_.on_end(why);
    });
  }

 private:
  class Closer final : public Watch {
   public:
    Closer(std::shared_ptr<WatchRelay> relay, Executor* loop, Executor::Task close)
        : relay_(std::move(relay)), loop_(loop), close_(std::move(close)) {}
    ~Closer() override {
      relay_->open_ = false;
      loop_->Post(std::move(close_));
    }

   private:
    const std::shared_ptr<WatchRelay> relay_;
    Executor* const loop_;
    Executor::Task close_;
  };

  Executor* const reply_on_;
  const WatchSink sink_;
  std::atomic<bool> open_ = true;
};

}  // namespace skiff::client
