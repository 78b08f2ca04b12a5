#include "apiserver/http/port_channels.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "http/websocket_channels.h"

namespace skiff::apiserver::http {
namespace {

constexpr size_t kMaxPorts = 100;  // There are 256 channels.

// A connection to a port has the number of its channel for bytes.
class PortChannels final : public PortSession, public WebSocketUser {
 public:
  PortChannels(std::shared_ptr<WebSocket> socket, Executor* loop, PortPlace place)
      : PortSession(loop, std::move(place)), socket_(std::move(socket)), channels_(socket_) {}

  void Start(const std::vector<uint16_t>& ports) {
    open_ = ports.size();
    for (size_t i = 0; i < ports.size(); ++i) {
      const auto data = static_cast<unsigned char>(2 * i);
      const std::string name = {static_cast<char>(ports[i]), static_cast<char>(ports[i] >> 8)};
      channels_.Send(data, name);
      channels_.Send(data + 1, name);
      Connect(data, ports[i]);
    }
  }

 private:
  void OnMessage(std::string part, bool ends) override {
    std::string data = channels_.Read(std::move(part), ends);
    TakeInput(channels_.channel(), std::move(data));
  }
  void OnWritten() override { OutputTaken(); }
  void OnClosed() override { DropAll(); }
  void OnLeft() override { Leave(); }

  void SendOutput(uint32_t id, std::string data) override {
    channels_.Send(static_cast<unsigned char>(id), std::move(data));
  }
  // A channel cannot end by itself: a port that says no more is let go.
  void EndOutput(uint32_t id, const std::string& error) override {
    if (!error.empty()) channels_.Send(static_cast<unsigned char>(id + 1), error);
    Drop(id);
    if (--open_ == 0) socket_->Close();
  }
  size_t queued_bytes() const override { return socket_->queued_bytes(); }
  void PauseInput(bool paused) override { socket_->PauseInput(paused); }

  const std::shared_ptr<WebSocket> socket_;
  WebSocketChannels channels_;
  size_t open_ = 0;
};

}  // namespace

absl::StatusOr<std::vector<uint16_t>> PortsOf(const Request& request) {
  std::vector<uint16_t> out;
  for (const auto& [key, value] : request.query) {
    if (key != "ports") continue;
    for (const absl::string_view text : absl::StrSplit(value, ',')) {
      uint32_t port = 0;
      if (!absl::SimpleAtoi(text, &port) || port == 0 || port > 0xffff) {
        return api::BadRequest(absl::StrCat("ports: Invalid value: \"", text,
                                            "\": must be between 1 and 65535, inclusive"));
      }
      out.push_back(static_cast<uint16_t>(port));
    }
  }
  if (out.empty()) return api::BadRequest("query parameter \"ports\" is required");
  if (out.size() > kMaxPorts) {
    return api::BadRequest(
        absl::StrCat("ports: Too many: must have at most ", kMaxPorts, " items"));
  }
  return out;
}

void ServePortChannels(std::shared_ptr<WebSocket> socket, Executor* loop, PortPlace place,
                       const std::vector<uint16_t>& ports) {
  const auto session = std::make_shared<PortChannels>(socket, loop, std::move(place));
  socket->Use(session);
  session->Start(ports);
}

}  // namespace skiff::apiserver::http
