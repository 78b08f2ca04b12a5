// One exec over a WebSocket, in the protocols v4 and v5.channel.k8s.io, as a ProcessStream.
//
// Threads: Run has a thread of its own, which owns the socket. The stream and its sink belong to
// the loop, and Abort may be called from any thread.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "base/executor.h"
#include "base/mutex.h"
#include "base/process_stream.h"
#include "base/unique_fd.h"
#include "sdk/transport/api_connection.h"

namespace skiff::sdk {

class ExecSession : public std::enable_shared_from_this<ExecSession> {
 public:
  ExecSession(std::string pod, Executor* loop, ProcessSink sink, ProcessStarted started)
      : pod_(std::move(pod)), loop_(loop), sink_(std::move(sink)), started_(std::move(started)) {}

  // Call both before Run. `path` includes the query.
  void SetRequest(std::string path, bool has_input) {
    path_ = std::move(path);
    has_input_ = has_input;
  }
  absl::Status OpenWakeUp();

  // Connects, and moves data until the command or the stream has ended.
  void Run(ApiConnection* connection);
  // Reports that there is no stream. It replaces Run.
  void Refuse(absl::Status why);
  // Makes Run return soon, and ends the stream with kUnavailable.
  void Abort();

 private:
  class Stream;
  struct Wanted {
    bool output = false;  // The sink has room for more.
    bool hung_up = false;
    bool aborted = false;
  };

  absl::Status Pump(http::WebSocketClient& socket);
  Wanted HandOverInput(http::WebSocketClient& socket);
  void OnMessage(absl::string_view message);
  void PostOutput(Output from, std::string data);
  void Deliver();
  // Returns whether the queue has room for more.
  bool Queue(char channel, absl::string_view data);
  void Wake();

  const std::string pod_;
  Executor* const loop_;
  std::string path_;
  bool has_input_ = false;
  UniqueFd wake_;
  std::string report_;  // The server's final Status. Only Run's thread uses it.

  // Only the loop uses these.
  ProcessSink sink_;
  ProcessStarted started_;
  std::deque<std::pair<Output, std::string>> output_;
  std::optional<absl::StatusOr<int>> end_;
  bool paused_ = false;
  bool delivering_ = true;

  Mutex mutex_;
  std::deque<std::string> input_ ABSL_GUARDED_BY(mutex_);  // Messages, each led by its channel.
  size_t input_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t output_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // Read, and not yet passed to the sink.
  bool writer_waits_ ABSL_GUARDED_BY(mutex_) = false;
  bool hung_up_ ABSL_GUARDED_BY(mutex_) = false;
  bool aborted_ ABSL_GUARDED_BY(mutex_) = false;
};

// Returns the exit code in the Status that ends an exec. kInvalidArgument: the command did not run.
absl::StatusOr<int> ExitCodeOfExecStatus(const std::string& json, const std::string& pod);

}  // namespace skiff::sdk
