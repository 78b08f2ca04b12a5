#include "http/websocket.h"

#include <openssl/sha.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/big_endian.h"
#include "base/status.h"

namespace skiff::http {
namespace {

constexpr size_t kKeyBytes = 16;
// What a client that sends pings and reads no answers may leave waiting.
constexpr size_t kMaxUnreadPongs = 4 << 20;

// Section 4.2.2: proof that the handshake was understood.
std::string AcceptKey(absl::string_view key) {
  const std::string text = absl::StrCat(key, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return absl::Base64Escape(digest);
}

WebSocket* SocketOf(void* socket) { return static_cast<WebSocket*>(socket); }

}  // namespace

bool WebSocket::IsAsked(const Request& request) {
  return request.HeaderHas("upgrade", "websocket") && request.HeaderHas("connection", "upgrade");
}

std::string WithoutToken(absl::string_view protocols) {
  std::vector<absl::string_view> out;
  for (const absl::string_view each : absl::StrSplit(protocols, ',', absl::SkipWhitespace())) {
    const absl::string_view protocol = absl::StripAsciiWhitespace(each);
    if (!absl::StartsWith(protocol, kSocketToken)) out.push_back(protocol);
  }
  return absl::StrJoin(out, ", ");
}

std::shared_ptr<WebSocket> WebSocket::Accept(Exchange& exchange,
                                             std::span<const absl::string_view> served) {
  const Request& request = exchange.request();
  const absl::string_view key = request.Header("sec-websocket-key");
  std::string nonce;
  if (request.method != "GET" || !absl::Base64Unescape(key, &nonce) || nonce.size() != kKeyBytes) {
    SendText(exchange, 400, "malformed WebSocket handshake\n");
    return nullptr;
  }
  if (request.Header("sec-websocket-version") != "13") {
    Response refusal = Response::Text(426, "WebSocket has to be of version 13\n");
    refusal.headers.emplace_back("Sec-WebSocket-Version", "13");
    exchange.Send(std::move(refusal));
    return nullptr;
  }
  const absl::string_view offered = request.Header("sec-websocket-protocol");
  const absl::string_view* protocol = FirstServed(offered, served);
  if (protocol == nullptr) {
    SendText(exchange, 403, absl::StrCat("none of these subprotocols is served: ", offered, "\n"));
    return nullptr;
  }
  Response head;
  head.headers.emplace_back("Upgrade", "websocket");
  head.headers.emplace_back("Sec-WebSocket-Accept", AcceptKey(key));
  if (!protocol->empty()) {
    head.headers.emplace_back("Sec-WebSocket-Protocol", std::string(*protocol));
  }
  auto duplex = exchange.Upgrade(std::move(head));
  if (duplex == nullptr) return nullptr;
  return std::shared_ptr<WebSocket>(new WebSocket(std::move(duplex), *protocol));
}

WebSocket::WebSocket(std::shared_ptr<Duplex> duplex, absl::string_view protocol)
    : duplex_(std::move(duplex)), protocol_(protocol) {
  wslay_event_callbacks callbacks{};
  callbacks.recv_callback = [](wslay_event_context* context, uint8_t* buffer, size_t size, int,
                               void* self) -> ssize_t {
    absl::string_view& input = SocketOf(self)->input_;
    if (input.empty()) {
      wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    const size_t taken = std::min(size, input.size());
    std::memcpy(buffer, input.data(), taken);
    input.remove_prefix(taken);
    return static_cast<ssize_t>(taken);
  };
  callbacks.send_callback = [](wslay_event_context*, const uint8_t* data, size_t size, int,
                               void* self) {
    SocketOf(self)->output_.append(reinterpret_cast<const char*>(data), size);
    return static_cast<ssize_t>(size);
  };
  callbacks.on_frame_recv_start_callback =
      [](wslay_event_context*, const wslay_event_on_frame_recv_start_arg* frame, void* self) {
        SocketOf(self)->in_control_frame_ = wslay_is_ctrl_frame(frame->opcode) != 0;
      };
  callbacks.on_frame_recv_chunk_callback = [](wslay_event_context*,
                                              const wslay_event_on_frame_recv_chunk_arg* chunk,
                                              void* self) {
    if (SocketOf(self)->in_control_frame_) return;
    SocketOf(self)->part_.append(reinterpret_cast<const char*>(chunk->data), chunk->data_length);
  };
  callbacks.on_msg_recv_callback = [](wslay_event_context*,
                                      const wslay_event_on_msg_recv_arg* message, void* self) {
    if (!wslay_is_ctrl_frame(message->opcode)) SocketOf(self)->PassPart(/*ends=*/true);
  };
  wslay_event_context* context = nullptr;
  SKIFF_CHECK(wslay_event_context_server_init(&context, &callbacks, this) == 0);
  context_.reset(context);
  wslay_event_config_set_no_buffering(context, 1);
}

WebSocket::~WebSocket() = default;

void WebSocket::Use(std::shared_ptr<WebSocketUser> user) {
  user_ = std::move(user);
  duplex_->Use(shared_from_this());
}

void WebSocket::PassPart(bool ends) {
  if (!closing_) user_->OnMessage(std::exchange(part_, ""), ends);
}

void WebSocket::OnBytes(absl::string_view bytes) {
  if (closing_) return;
  input_ = bytes;
  const bool failed = wslay_event_recv(context_.get()) != 0;
  input_ = {};
  if (failed) return duplex_->Close();
  if (!part_.empty()) PassPart(/*ends=*/false);
  if (closing_) return;
  if (std::string answers = TakeControlFrames(); !answers.empty()) {
    unread_answers_ = std::min(unread_answers_, duplex_->queued_bytes()) + answers.size();
    duplex_->Write(std::move(answers));
    if (unread_answers_ > kMaxUnreadPongs) return duplex_->Close();
  }
  // The client has said that it is over, or has broken the protocol and was told so.
  if (wslay_event_get_read_enabled(context_.get()) != 0) return;
  closing_ = true;
  duplex_->Finish();
  const auto user = std::exchange(user_, nullptr);
  if (user == nullptr) return;
  wslay_event_get_close_received(context_.get()) != 0 ? user->OnLeft() : user->OnClosed();
}

void WebSocket::SayAlive() {
  constexpr absl::string_view kPong("\x8a\0", 2);  // RFC 6455, section 5.5.3: unsolicited.
  if (!closing_) duplex_->Write(std::string(kPong));
}

void WebSocket::OnWritten() {
  if (user_ != nullptr && !closing_) user_->OnWritten();
}

void WebSocket::OnClosed() {
  closing_ = true;
  if (const auto user = std::exchange(user_, nullptr)) user->OnClosed();
}

std::string WebSocket::TakeControlFrames() {
  wslay_event_send(context_.get());
  return std::exchange(output_, "");
}

// A server's frames are not masked: a head before bytes that need not be copied.
void WebSocket::Send(Form form, absl::string_view head, Duplex::Pieces pieces) {
  if (closing_) return;
  size_t size = head.size();
  for (const auto& piece : pieces) size += piece->size();
  std::string frame(1, static_cast<char>(0x80 | (form == Form::kText ? 1 : 2)));
  if (size < 126) {
    frame.push_back(static_cast<char>(size));
  } else if (size <= 0xffff) {
    frame.push_back(126);
    PutBigEndian(static_cast<uint16_t>(size), &frame);
  } else {
    frame.push_back(127);
    PutBigEndian(static_cast<uint64_t>(size), &frame);
  }
  frame.append(head.data(), head.size());
  duplex_->Write(std::move(frame), std::move(pieces));
}

void WebSocket::Close() {
  if (std::exchange(closing_, true)) return;
  wslay_event_queue_close(context_.get(), WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0);
  duplex_->Write(TakeControlFrames());
  duplex_->Finish();
}

void WebSocket::Abort() {
  closing_ = true;
  duplex_->Close();
}

}  // namespace skiff::http
