// The client's side of WebSocket (RFC 6455): libcurl makes the connection, with TLS and proxies,
// and wslay the frames. The caller polls.
//
//   pollfd wait{socket->fd(), socket->events(), 0};
//   …  SKIFF_RETURN_IF_ERROR(socket->Transfer(on_message));
//
// Threads: one at a time.
#pragma once

#include <wslay/wslay.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "http/client.h"

namespace skiff::http {

class ClientTransfer;

class WebSocketClient {
 public:
  // Blocks for the handshake. The errors are those of Client. If the server refuses, the result is
  // null and `refusal` gets the response. `cancellation` ends the handshake.
  static absl::StatusOr<std::unique_ptr<WebSocketClient>> Open(
      const ClientOptions& options, const ClientRequest& request, const std::string& protocol,
      ClientResponse* refusal, const Cancellation* cancellation = nullptr);
  ~WebSocketClient();

  int fd() const { return fd_; }
  int16_t events() const;  // For poll(2).
  size_t queued_bytes() const;
  bool closed() const;  // The server has sent all that it will.

  // Queues a binary message.
  void Send(absl::string_view message);
  // Sends and receives what it can without blocking. kUnavailable: the connection broke.
  absl::Status Transfer(std::function<void(absl::string_view message)> on_message,
                        size_t max_read_bytes = SIZE_MAX);
  // Whether the last Transfer stopped at `max_read_bytes`. Poll may not report the rest.
  bool reached_read_limit() const { return may_read_bytes_ == 0; }

 private:
  explicit WebSocketClient(ClientOptions options);
  absl::Status Connect(const ClientRequest& request);
  absl::Status AwaitUpgradeSocket(int16_t event) const;
  absl::Status SendHandshake(const ClientRequest& request, const std::string& protocol);
  absl::StatusOr<ClientResponse> ReadHandshake();
  absl::StatusOr<std::string> ReadUntil(absl::string_view end, size_t most);
  void StartFrames();

  const ClientOptions options_;
  std::unique_ptr<ClientTransfer> transfer_;
  const Cancellation* cancellation_ = nullptr;
  int fd_ = -1;
  bool at_end_ = false;
  size_t may_read_bytes_ = SIZE_MAX;
  std::function<void(absl::string_view)> on_message_;
  std::unique_ptr<wslay_event_context, void (*)(wslay_event_context*)> context_;
};

}  // namespace skiff::http
