// Another protocol inside a WebSocket: a Duplex whose bytes are those of binary messages, wherever
// these begin and end.
//
// Threads: the server's loop.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "http/duplex.h"
#include "http/websocket.h"

namespace skiff::http {

class WebSocketTunnel final : public Duplex,
                              public WebSocketUser,
                              public std::enable_shared_from_this<WebSocketTunnel> {
 public:
  explicit WebSocketTunnel(std::shared_ptr<WebSocket> socket) : socket_(std::move(socket)) {}

  void Use(std::shared_ptr<DuplexUser> user) override {
    user_ = std::move(user);
    socket_->Use(shared_from_this());
  }
  void Write(std::string head, Pieces pieces) override {
    socket_->Send(WebSocket::Form::kBinary, head, std::move(pieces));
  }
  size_t queued_bytes() const override { return socket_->queued_bytes(); }
  void PauseInput(bool paused) override { socket_->PauseInput(paused); }
  void Finish() override { socket_->Close(); }
  void Close() override { socket_->Abort(); }

 private:
  void OnMessage(std::string part, bool) override {
    if (!part.empty()) user_->OnBytes(part);
  }
  void OnWritten() override { user_->OnWritten(); }
  void OnClosed() override { std::exchange(user_, nullptr)->OnClosed(); }

  const std::shared_ptr<WebSocket> socket_;
  std::shared_ptr<DuplexUser> user_;  // Until it was told of the end.
};

}  // namespace skiff::http
