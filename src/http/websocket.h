// The server's side of WebSocket (RFC 6455, by wslay) on an upgraded connection. What comes is
// passed on as it comes, so that a message may have any length.
//
//   const auto socket = WebSocket::Accept(*exchange, kProtocols);
//   if (socket != nullptr) socket->Use(std::make_shared<Session>(socket));
//
// Threads: the server's loop.
#pragma once

#include <wslay/wslay.h>

#include <memory>
#include <span>
#include <string>

#include "absl/strings/string_view.h"
#include "http/duplex.h"
#include "http/message.h"

namespace skiff::http {

// A browser has no header for its token but Sec-WebSocket-Protocol: one of them is this, with the
// token after it in base64url.
inline constexpr absl::string_view kSocketToken = "base64url.bearer.authorization.k8s.io.";
// The others of the header's.
std::string WithoutToken(absl::string_view protocols);

// Who takes the messages. Nothing is called from within a call of the WebSocket's.
class WebSocketUser {
 public:
  virtual ~WebSocketUser() = default;
  // More of a message. `ends`: the last of it, and then it may be empty.
  virtual void OnMessage(std::string part, bool ends) = 0;
  virtual void OnWritten() = 0;  // Fewer bytes wait now.
  virtual void OnClosed() = 0;   // By whichever side; the last call.
  // Instead of OnClosed, if the client has said in order that it is over: what came before counts.
  virtual void OnLeft() { OnClosed(); }
};

class WebSocket final : public DuplexUser, public std::enable_shared_from_this<WebSocket> {
 public:
  enum class Form { kText, kBinary };

  // Whether the request asks to become one.
  static bool IsAsked(const Request& request);
  // Answers the handshake with the first subprotocol that the client names and `served` has; "" in
  // `served` is for clients that name none. Null: the request was refused, and told why, or its
  // client is gone.
  static std::shared_ptr<WebSocket> Accept(Exchange& exchange,
                                           std::span<const absl::string_view> served);
  ~WebSocket() override;

  // "" if the client named none.
  const std::string& protocol() const { return protocol_; }

  // Once; nothing is read before. `user` is kept until OnClosed.
  void Use(std::shared_ptr<WebSocketUser> user);
  // One message: `head`, then the pieces, which are not copied. See Duplex::Write.
  void Send(Form form, absl::string_view head, Duplex::Pieces pieces = {});
  size_t queued_bytes() const { return duplex_->queued_bytes(); }
  // Tells a client that waits for the answer to a ping, which is not read yet, that this lives.
  void SayAlive();
  void PauseInput(bool paused) { duplex_->PauseInput(paused); }
  // Says that it is over, after what was sent.
  void Close();
  // At once, without a word.
  void Abort();

 private:
  WebSocket(std::shared_ptr<Duplex> duplex, absl::string_view protocol);
  void OnBytes(absl::string_view bytes) override;
  void OnInputEnd() override { duplex_->Close(); }
  void OnWritten() override;
  void OnClosed() override;

  void PassPart(bool ends);
  std::string TakeControlFrames();

  struct FreeContext {
    void operator()(wslay_event_context* context) const { wslay_event_context_free(context); }
  };
  const std::shared_ptr<Duplex> duplex_;
  const std::string protocol_;
  std::shared_ptr<WebSocketUser> user_;  // Until it was told of the end.
  std::unique_ptr<wslay_event_context, FreeContext> context_;
  absl::string_view input_;  // What wslay has not read yet, during OnBytes.
  std::string part_;         // Of a message, not yet passed on.
  bool in_control_frame_ = false;
  bool closing_ = false;
  std::string output_;         // Control frames on their way out.
  size_t unread_answers_ = 0;  // No more bytes of them than this wait for the client.
};

}  // namespace skiff::http
