#include "apiserver/http/process_channels.h"

#include <utility>

#include "base/sandbox_words.h"
#include "http/websocket_channels.h"

namespace skiff::apiserver::http {
namespace {

constexpr absl::string_view kV5 = "v5.channel.k8s.io";
constexpr absl::string_view kProtocols[] = {
    kV5, "v4.channel.k8s.io", "v4.base64.channel.k8s.io", "channel.k8s.io", "base64.channel.k8s.io",
    ""};

// Clients give up on a server that has not answered a ping for a minute.
constexpr absl::Duration kAliveEvery = absl::Seconds(20);

enum Channel : unsigned char {
  kStdin = 0,
  kStdout = 1,
  kStderr = 2,
  kError = 3,
  kResize = 4,
  kCloseSignal = 255,
};

class ProcessChannels final : public ProcessSession, public WebSocketUser {
 public:
  ProcessChannels(std::shared_ptr<WebSocket> socket, Executor* loop, ProcessPlace place)
      : ProcessSession(loop, std::move(place)),
        loop_(loop),
        socket_(std::move(socket)),
        channels_(socket_) {}

  // A moment later: kubectl up to 1.32 drops what comes before it has made its streams, which it
  // does once the connection stands.
  void Start() {
    if (IsSandboxSession(request().command)) return Greet();  // Its client is never kubectl.
    PauseInput(true);
    loop_->PostAfter(absl::Milliseconds(10), [weak = weak_from_this()] {
      const auto self = std::static_pointer_cast<ProcessChannels>(weak.lock());
      if (self != nullptr && !self->closed_) self->Greet();
    });
  }

 private:
  void Greet() {
    // Clients take the first message for the sign that the connection stands.
    channels_.Send(request().stdout ? kStdout : request().stderr ? kStderr : kError, "");
    Begin();
  }

  void OnMessage(std::string part, bool ends) override {
    std::string data = channels_.Read(std::move(part), ends);
    const unsigned char channel = channels_.channel();
    if (channel == kStdin) {
      TakeInput(std::move(data));
    } else if (channel == kResize) {
      TakeSizes(data);
    } else if (channel == kCloseSignal && socket_->protocol() == kV5 && !data.empty() &&
               data[0] == kStdin) {
      EndInput();
    }
  }
  void OnWritten() override { OutputTaken(); }
  void OnClosed() override {
    closed_ = true;
    HangUp();
  }
  void OnLeft() override { Leave(); }

  void SendOutput(Output from, std::string data) override {
    channels_.Send(from == Output::kStdout ? kStdout : kStderr, std::move(data));
  }
  size_t queued_bytes() const override { return socket_->queued_bytes(); }
  void PauseInput(bool paused) override {
    socket_->PauseInput(paused);
    if (std::exchange(paused_, paused) != paused && paused) SayAliveSoon();
  }
  // Its pings are behind the input that the process does not take.
  void SayAliveSoon() {
    if (std::exchange(saying_, true)) return;
    loop_->PostAfter(kAliveEvery, [weak = weak_from_this()] {
      const auto self = std::static_pointer_cast<ProcessChannels>(weak.lock());
      if (self == nullptr) return;
      self->saying_ = false;
      if (!self->paused_) return;
      self->socket_->SayAlive();
      self->SayAliveSoon();
    });
  }

  void End(const metav1::Status& status) override {
    std::string report = ReportOf(status, socket_->protocol());
    if (!report.empty()) channels_.Send(kError, std::move(report));
    socket_->Close();
  }

  Executor* const loop_;
  const std::shared_ptr<WebSocket> socket_;
  WebSocketChannels channels_;
  bool closed_ = false;
  bool paused_ = false;
  bool saying_ = false;
};

}  // namespace

void ServeProcessChannels(Exchange& exchange, Executor* loop, ProcessPlace place) {
  auto socket = WebSocket::Accept(exchange, kProtocols);
  if (socket == nullptr) return;
  const auto session = std::make_shared<ProcessChannels>(socket, loop, std::move(place));
  socket->Use(session);
  session->Start();
}

}  // namespace skiff::apiserver::http
