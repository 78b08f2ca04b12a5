#include "http/websocket_answer.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace skiff::http {
namespace {

// As much as may wait for a reader of plain HTTP.
constexpr size_t kQueuedMessageBytes = 16 << 20;

constexpr absl::string_view kBase64 = "base64.binary.k8s.io";
constexpr absl::string_view kByteProtocols[] = {"binary.k8s.io", kBase64, ""};

class WebSocketAnswer final : public Exchange,
                              public WebSocketUser,
                              public std::enable_shared_from_this<WebSocketAnswer> {
 public:
  // `served`: the subprotocols that there are; none: whichever one a client names.
  WebSocketAnswer(std::shared_ptr<Exchange> exchange, WebSocket::Form form,
                  std::span<const absl::string_view> served)
      : exchange_(std::move(exchange)), form_(form), served_(served) {}

  const Request& request() const override { return exchange_->request(); }
  const TlsSession* tls() const override { return exchange_->tls(); }
  std::string client_address() const override { return exchange_->client_address(); }
  void ReadBody(BodySink sink) override { exchange_->ReadBody(std::move(sink)); }
  void PauseBody(bool paused) override { exchange_->PauseBody(paused); }
  void Send(Response response) override { exchange_->Send(std::move(response)); }
  std::shared_ptr<Duplex> Upgrade(Response) override { return nullptr; }

  void Start(Response head) override {
    queued_limit_ = head.queued_bytes == 0 ? kQueuedMessageBytes : head.queued_bytes;
    const std::string offered = WithoutToken(request().Header("sec-websocket-protocol"));
    const absl::string_view any[] = {offered};
    socket_ = WebSocket::Accept(
        *exchange_, served_.empty() ? std::span<const absl::string_view>(any) : served_);
    if (socket_ == nullptr) return OnClosed();
    socket_->Use(shared_from_this());
  }

  bool Write(std::vector<Piece> pieces) override {
    if (socket_ == nullptr) return false;
    if (pieces.empty()) return true;
    if (socket_->queued_bytes() > queued_limit_) {
      socket_->Abort();
      return false;
    }
    if (!served_.empty() && socket_->protocol() == kBase64) {
      std::string bytes;
      for (const Piece& piece : pieces) absl::StrAppend(&bytes, *piece);
      socket_->Send(WebSocket::Form::kText, absl::Base64Escape(bytes));
    } else {
      socket_->Send(form_, "", std::move(pieces));
    }
    return true;
  }

  void Finish() override {
    on_close_ = nullptr;
    if (socket_ != nullptr) socket_->Close();
  }

  size_t queued_bytes() const override { return socket_ == nullptr ? 0 : socket_->queued_bytes(); }
  void OnTaken(std::function<void()> callback) override { on_taken_ = std::move(callback); }

  void OnClose(std::function<void()> callback) override {
    on_close_ = std::move(callback);
    exchange_->OnClose([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->OnClosed();
    });
  }

 private:
  void OnMessage(std::string, bool) override {}  // Nothing is expected of the client.
  void OnWritten() override {
    if (on_taken_) std::exchange(on_taken_, nullptr)();
  }
  void OnClosed() override {
    socket_ = nullptr;
    on_taken_ = nullptr;
    if (on_close_) std::exchange(on_close_, nullptr)();
  }

  const std::shared_ptr<Exchange> exchange_;
  const WebSocket::Form form_;
  const std::span<const absl::string_view> served_;
  size_t queued_limit_ = 0;
  std::shared_ptr<WebSocket> socket_;  // From the start until it is closed.
  std::function<void()> on_close_;
  std::function<void()> on_taken_;
};

}  // namespace

std::shared_ptr<Exchange> AnswerInMessages(std::shared_ptr<Exchange> exchange,
                                           WebSocket::Form form) {
  if (!WebSocket::IsAsked(exchange->request())) return exchange;
  return std::make_shared<WebSocketAnswer>(std::move(exchange), form,
                                           std::span<const absl::string_view>());
}

std::shared_ptr<Exchange> AnswerInBytes(std::shared_ptr<Exchange> exchange) {
  if (!WebSocket::IsAsked(exchange->request())) return exchange;
  return std::make_shared<WebSocketAnswer>(std::move(exchange), WebSocket::Form::kBinary,
                                           kByteProtocols);
}

}  // namespace skiff::http
