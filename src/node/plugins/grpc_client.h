// A gRPC client for a plugin's Unix socket. Each call has a connection of its own, so a plugin that
// restarts needs no reconnection and an idle client holds nothing.
//
//   client.Call<wire::PluginInfo>("/pluginregistration.Registration/GetInfo", wire::Empty(),
//                                 absl::Seconds(5), [](absl::StatusOr<wire::PluginInfo> info) {});
//
// Threads: the loop's. Callbacks never run inside a method, and may destroy the client. Destroying
// it cancels its calls without a callback, and must happen before the loop stops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/uv_executor.h"
#include "google/protobuf/message_lite.h"

namespace skiff::node {

class GrpcClient {
 public:
  using Request = google::protobuf::MessageLite;

  // The path may be longer than sockaddr_un allows.
  GrpcClient(UvExecutor* loop, std::string socket_path);
  ~GrpcClient();
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  const std::string& socket_path() const { return socket_path_; }

  // A unary call. An error is the server's status (gRPC's codes are Abseil's), kUnavailable if the
  // connection fails, kDeadlineExceeded, or kInternal for a malformed response.
  template <typename Response>
  void Call(absl::string_view method, const Request& request, absl::Duration timeout,
            std::function<void(absl::StatusOr<Response>)> done) {
    const auto response = std::make_shared<absl::StatusOr<Response>>(
        absl::InternalError("the gRPC response has no message"));
    Begin(
        method, request, timeout,
        [response](const std::string& bytes) { return response->emplace().ParseFromString(bytes); },
        [response, done = std::move(done)](const absl::Status& status) {
          if (!status.ok()) return done(status);
          done(std::move(*response));
        });
  }

  // A server-streaming call; `timeout` may be infinite. `on_end` runs once, after the last message.
  template <typename Response>
  void Stream(absl::string_view method, const Request& request, absl::Duration timeout,
              std::function<void(Response)> on_message, std::function<void(absl::Status)> on_end) {
    Begin(
        method, request, timeout,
        [on_message = std::move(on_message)](const std::string& bytes) {
          Response response;
          if (!response.ParseFromString(bytes)) return false;
          on_message(std::move(response));
          return true;
        },
        std::move(on_end));
  }

 private:
  class ActiveCall;
  using MessageHandler = std::function<bool(const std::string&)>;  // False: it is malformed.

  void Begin(absl::string_view method, const Request& request, absl::Duration timeout,
             MessageHandler on_message, std::function<void(absl::Status)> on_end);

  UvExecutor* const loop_;
  const std::string socket_path_;
  std::map<const ActiveCall*, std::shared_ptr<ActiveCall>> calls_;
};

// Formats an error as grpc-go does, and so as a kubelet's events have it:
// "rpc error: code = NotFound desc = no such volume".
std::string DescribeGrpcError(const absl::Status& status);

}  // namespace skiff::node
