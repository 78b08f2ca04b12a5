// Non-blocking sockets on the event loop, for the DNS listener and the forwarder.
//
// Threads: the loop's. Destroy these objects before the loop stops. A callback may destroy the
// object that called it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "base/watched_socket.h"

namespace skiff::network::dns {

// Returns how many sockets a listener or a forwarder may have open: 256, or fewer if the process's
// limit of open files is low.
size_t MostSockets();

// DNS messages over TCP, each preceded by its length (RFC 7766). The stream stops reading while the
// peer does not read what was sent.
class MessageStream {
 public:
  struct Callbacks {
    std::function<void(absl::string_view message)> on_message;
    // Runs once: after an error, or when the peer has finished sending, every message that it sent
    // has had its Send, and all output is written.
    std::function<void()> on_end;
  };

  // The socket may still be connecting.
  static absl::StatusOr<std::unique_ptr<MessageStream>> Open(UniqueFd socket, UvExecutor* loop,
                                                             Callbacks callbacks);
  ~MessageStream() { *alive_ = false; }

  // Queues a message. An empty one sends nothing, but counts as the reply to a received message.
  void Send(absl::string_view message);

 private:
  explicit MessageStream(Callbacks callbacks) : callbacks_(std::move(callbacks)) {}

  void OnReady();
  bool HasRoom() const;
  // Returns the size of the first received message with its prefix, or 0 if it is incomplete.
  size_t NextMessageSize() const;
  // These return false after an error.
  bool Read();
  bool Flush();

  const Callbacks callbacks_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::unique_ptr<WatchedSocket> socket_;
  std::string input_;
  std::string output_;
  int unanswered_ = 0;  // Messages received minus messages sent.
  bool input_ended_ = false;
};

}  // namespace skiff::network::dns
