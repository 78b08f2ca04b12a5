#include "http/websocket_channels.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"

namespace skiff::http {

WebSocketChannels::WebSocketChannels(std::shared_ptr<WebSocket> socket)
    : socket_(std::move(socket)), base64_(absl::StrContains(socket_->protocol(), "base64")) {}

std::string WebSocketChannels::Read(std::string part, bool ends) {
  if (!in_message_) {
    if (part.empty()) return part;
    channel_ = static_cast<unsigned char>(base64_ ? part[0] - '0' : part[0]);
    part.erase(0, 1);
  }
  in_message_ = !ends;
  return base64_ ? Decoded(std::move(part), ends) : part;
}

// Four characters are three bytes; those that a part breaks off wait for the next.
std::string WebSocketChannels::Decoded(std::string part, bool ends) {
  encoded_ += part;
  const size_t whole = ends ? encoded_.size() : encoded_.size() / 4 * 4;
  std::string out;
  if (!absl::Base64Unescape(absl::string_view(encoded_).substr(0, whole), &out)) out.clear();
  encoded_.erase(0, whole);
  return out;
}

void WebSocketChannels::Send(unsigned char channel, std::string data) {
  const char head = static_cast<char>(base64_ ? '0' + channel : channel);
  if (base64_) data = absl::Base64Escape(data);
  socket_->Send(base64_ ? WebSocket::Form::kText : WebSocket::Form::kBinary,
                absl::string_view(&head, 1),
                {std::make_shared<const std::string>(std::move(data))});
}

}  // namespace skiff::http
