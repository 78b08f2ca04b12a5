// One gRPC client connection: HTTP/2 by nghttp2, with or without TLS.
//
// Threads: the loop's. Callbacks never run inside a method, and may destroy the connection.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/tls.h"
#include "base/uv_executor.h"

namespace skiff::store::etcd {

struct Endpoint {
  std::string url;      // For messages.
  std::string address;  // "HOST:PORT"
  std::string host;     // The server's certificate must have this name.
  std::optional<TlsContext> tls;
};

class GrpcConnection {
 public:
  using Reply = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

  // `on_broken` is called once if the connection fails, or stays silent for some seconds while a
  // call waits. Calls that are open then, or when the connection is destroyed, get no reply.
  GrpcConnection(UvExecutor* loop, const Endpoint& endpoint,
                 std::function<void(absl::Status)> on_broken);
  ~GrpcConnection();
  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  // `method` is a path such as "/etcdserverpb.KV/Range". An error is the server's status.
  void Call(absl::string_view method, absl::string_view request, Reply reply);
  // Sends one message and keeps the stream open. When the server ends it, the connection is broken.
  // A connection has at most one stream.
  void Stream(absl::string_view method, absl::string_view request,
              std::function<void(absl::string_view)> on_message);

 private:
  class Session;
  std::shared_ptr<Session> session_;
};

}  // namespace skiff::store::etcd
