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

namespace skiff::grpc {

class UnixClient {
 public:
  using Request = google::protobuf::MessageLite;

  // The path may be longer than sockaddr_un allows.
  UnixClient(UvExecutor* loop, std::string socket_path);
  ~UnixClient();
  UnixClient(const UnixClient&) = delete;
  UnixClient& operator=(const UnixClient&) = delete;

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
        [response](absl::string_view bytes) { return Parse(bytes, &response->emplace()); },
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
        [on_message = std::move(on_message)](absl::string_view bytes) {
          Response response;
          if (!Parse(bytes, &response)) return false;
          on_message(std::move(response));
          return true;
        },
        std::move(on_end));
  }

 private:
  class ActiveCall;
  using MessageHandler = std::function<bool(absl::string_view)>;  // False: it is malformed.

  static bool Parse(absl::string_view bytes, google::protobuf::MessageLite* out) {
    return out->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  }

  void Begin(absl::string_view method, const Request& request, absl::Duration timeout,
             MessageHandler on_message, std::function<void(absl::Status)> on_end);

  UvExecutor* const loop_;
  const std::string socket_path_;
  std::map<const ActiveCall*, std::shared_ptr<ActiveCall>> calls_;
};

}  // namespace skiff::grpc
