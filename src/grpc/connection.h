// A gRPC client that makes many calls on one TCP connection, with or without TLS.
//
// Threads: the loop's. Callbacks never run inside a method, and may destroy the connection.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/tls.h"
#include "base/uv_executor.h"

namespace skiff::grpc {

struct Endpoint {
  std::string url;      // For messages.
  std::string address;  // "HOST:PORT"
  std::string host;     // The server's certificate must have this name.
  std::optional<TlsContext> tls;
  std::vector<std::pair<std::string, std::string>> metadata;  // Sent with every call.
};

class Connection {
 public:
  using Reply = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

  // `on_broken` is called once if the connection fails, or stays silent for some seconds while a
  // call waits. Calls that are open then, or when the connection is destroyed, get no reply.
  Connection(UvExecutor* loop, const Endpoint& endpoint,
             std::function<void(absl::Status)> on_broken);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // `method` is a path such as "/etcdserverpb.KV/Range". An error is the server's status.
  void Call(absl::string_view method, absl::string_view request, Reply reply);
  // Sends one message and keeps the stream open. When the server ends it, the connection is broken.
  // A connection has at most one stream.
  void Stream(absl::string_view method, absl::string_view request,
              std::function<void(absl::string_view)> on_message);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace skiff::grpc
