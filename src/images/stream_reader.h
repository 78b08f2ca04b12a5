// Lets a thread read, by blocking calls, a stream that arrives on an event loop. The stream is
// paused while the reader is behind.
//
// Threads: the StreamReader on one thread other than the loop's; its Feed on the loop.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/executor.h"
#include "base/mutex.h"
#include "http/client.h"
#include "runtime/image/byte_stream.h"

namespace skiff::images {

class StreamReader {
 public:
  class Feed {
   public:
    // `pause` may own the stream. It is destroyed on the loop when the reader is gone.
    void Attach(std::function<void(bool paused)> pause);
    void Push(std::string data);
    void End(absl::Status status);

   private:
    friend StreamReader;

    std::function<void(bool)> pause_;  // The loop's.
    bool detached_ = false;            // The loop's.
    Mutex mutex_;
    CondVar changed_;
    std::deque<std::string> pieces_ ABSL_GUARDED_BY(mutex_);
    size_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
    bool paused_ ABSL_GUARDED_BY(mutex_) = false;
    std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
  };

  // Both outlive the reader.
  StreamReader(Executor* loop, const http::Cancellation* cancellation)
      : loop_(loop), cancellation_(cancellation) {}
  ~StreamReader();

  const std::shared_ptr<Feed>& feed() const { return feed_; }

  // As a runtime::ByteSource. kCancelled.
  absl::StatusOr<absl::string_view> Read(size_t most_bytes = SIZE_MAX);
  runtime::ByteSource AsSource() {
    return [this] { return Read(); };
  }
  // kInvalidArgument: the stream ends first, or the line is longer than `most_bytes`.
  absl::StatusOr<std::string> ReadLine(size_t most_bytes);
  absl::StatusOr<std::string> ReadExactly(size_t bytes);

 private:
  absl::Status Refill();

  Executor* const loop_;
  const http::Cancellation* const cancellation_;
  const std::shared_ptr<Feed> feed_ = std::make_shared<Feed>();
  std::string current_;
  absl::string_view unread_;  // Of `current_`.
};

}  // namespace skiff::images
