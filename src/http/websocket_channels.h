// Several streams in one WebSocket, as Kubernetes' subprotocols of channels have it: the first byte
// of a message is the number of the channel that the rest belongs to. In those named base64 it is a
// digit, and the rest is Base64, so that clients who only know text can speak them.
//
// Threads: the server's loop.
#pragma once

#include <memory>
#include <string>

#include "http/websocket.h"

namespace skiff::http {

class WebSocketChannels {
 public:
  explicit WebSocketChannels(std::shared_ptr<WebSocket> socket);

  // More of a message, as WebSocketUser::OnMessage gets it: its bytes, which may be none, for
  // channel().
  std::string Read(std::string part, bool ends);
  unsigned char channel() const { return channel_; }

  // One message.
  void Send(unsigned char channel, std::string data);

 private:
  std::string Decoded(std::string part, bool ends);

  const std::shared_ptr<WebSocket> socket_;
  const bool base64_;
  bool in_message_ = false;
  unsigned char channel_ = 0;
  std::string encoded_;  // What waits for the rest of its four characters.
};

}  // namespace skiff::http
