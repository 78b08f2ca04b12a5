// A gRPC session on a connected Unix socket.
//
// Threads: the loop's. Destroy it before the loop stops.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/watched_socket.h"
#include "grpc/session.h"

namespace skiff::grpc {

class SocketSession {
 public:
  enum class Role { kClient, kServer };

  // `on_progress` runs after the socket was read or written, and may destroy this object.
  static absl::StatusOr<std::shared_ptr<SocketSession>> Open(Role role, UniqueFd socket,
                                                             UvExecutor* loop,
                                                             std::function<void()> on_progress);
  SocketSession(Role role, std::function<void()> on_progress);

  // Its failure() includes those of the socket.
  Session& session() { return session_; }
  // Writes the session's output on a later turn of the loop. Call it after a request or a response.
  void Flush() { socket_->Watch(/*readable=*/true, /*writable=*/true); }

 private:
  void OnReady();
  void Read();
  void Write();

  const std::function<void()> on_progress_;
  Session session_;
  std::unique_ptr<WatchedSocket> socket_;
  std::string unsent_;
};

}  // namespace skiff::grpc
