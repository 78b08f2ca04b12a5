// One side of a framed stream between an API server and a kubelet. A frame is a type byte, a
// four-byte length and a payload.
//
// A side may have one window of data unacknowledged, and acknowledges data when its user has taken
// it. The connection is therefore always read, so pings and a hang-up arrive while data is paused.
//
// Threads: its executor's.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/executor.h"

namespace skiff::streaming {

// The HTTP Upgrade token.
inline constexpr char kChannelProtocol[] = "skiff-node.v1";

// The numbers are on the wire. Unknown types are ignored.
enum class FrameType : uint8_t {
  kStarted = 1,    // The kubelet has opened the stream.
  kData = 2,       // stdin, stdout or log text.
  kErrorData = 3,  // stderr.
  kDataEnd = 4,    // The sender has no more data.
  kResize = 5,     // Columns and rows, two bytes each.
  kEnd = 6,        // EncodeEnd; the kubelet's last frame.
  kCredit = 7,     // Four bytes: how much data the receiver has taken.
  kPing = 8,
};

// An exit code, or an error with its Kubernetes details.
std::string EncodeEnd(const absl::StatusOr<int>& end);
absl::StatusOr<int> DecodeEnd(absl::string_view payload);

class Channel : public std::enable_shared_from_this<Channel> {
 public:
  // The handlers are released by Close. They may call any method.
  struct Handlers {
    std::function<void(std::string bytes)> write;  // To the connection.
    std::function<void(FrameType type, std::string payload)> on_frame;
    std::function<void()> on_writable;  // Send takes data again after it returned false.
    std::function<void(absl::Status why)> on_broken;  // The last call, after every received frame.
  };

  explicit Channel(Executor* executor) : executor_(executor) {}
  void Start(Handlers handlers);

  // Returns false when the window is full. The frame is sent anyway.
  bool Send(FrameType type, absl::string_view payload = "");
  // While paused, received frames other than kResize wait.
  void Pause(bool paused);
  // Stops the timer and all calls of the handlers. Idempotent.
  void Close();

  // From the connection.
  void OnBytes(absl::string_view bytes);
  void OnDisconnected(absl::Status why);

 private:
  void WriteFrame(FrameType type, absl::string_view payload);
  void OnFrame(FrameType type, absl::string_view payload);
  void Deliver();
  void Tick();

  Executor* const executor_;
  std::shared_ptr<const Handlers> handlers_;  // Null once closed.
  std::string input_;
  std::deque<std::pair<FrameType, std::string>> received_;
  size_t buffered_bytes_ = 0;  // Of received_.
  absl::Status broken_;
  size_t unacknowledged_bytes_ = 0;
  size_t taken_bytes_ = 0;  // Not yet credited to the peer.
  bool paused_ = false;
  bool blocked_ = false;
  int silent_ticks_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::streaming
