// A gRPC server for unary calls on a Unix socket.
//
// Threads: the loop's. Destroy it before the loop stops, and not from a handler.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/uv_executor.h"
#include "http/listener.h"

namespace skiff::grpc {

class SocketSession;

class UnixServer {
 public:
  // Takes the serialized response. Call it once, on the loop; it does nothing if the client or the
  // server is gone.
  using Reply = std::function<void(absl::StatusOr<std::string>)>;
  // Takes the serialized request.
  using Handler = std::function<void(const std::string& request, Reply reply)>;

  // `handlers` is keyed by method, such as "/v1beta1.Registration/Register".
  UnixServer(UvExecutor* loop, std::map<std::string, Handler> handlers);

  // Replaces any file at `path` with a socket that only this user may open. The socket stays on
  // disk when the server is destroyed.
  absl::Status Listen(const std::string& path);

 private:
  void Accept(UniqueFd socket);
  void Serve(uint64_t connection);

  UvExecutor* const loop_;
  const std::map<std::string, Handler> handlers_;
  std::map<uint64_t, std::shared_ptr<SocketSession>> connections_;  // Oldest first.
  uint64_t accepted_ = 0;
  http::Listener listener_;
};

}  // namespace skiff::grpc
