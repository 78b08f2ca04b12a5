#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "apiserver/http/transport.h"
#include "base/status.h"
#include "http/parser.h"
#include "http/spdy.h"
#include "http/websocket.h"
#include "tests/fuzz/fuzz.h"

namespace skiff::fuzz {
namespace {

namespace http = apiserver::http;

// A connection after its upgrade, whose client reads nothing.
class Wire final : public http::Duplex {
 public:
  void Use(std::shared_ptr<http::DuplexUser> user) override { user_ = std::move(user); }
  void Write(std::string head, Pieces pieces) override {
    queued_ += head.size();
    for (const auto& piece : pieces) queued_ += piece->size();
  }
  size_t queued_bytes() const override { return queued_; }
  void PauseInput(bool) override {}
  void Finish() override { open_ = false; }
  void Close() override { open_ = false; }

  bool open() const { return open_; }
  void Bring(absl::string_view bytes) {
    if (open_ && !bytes.empty()) user_->OnBytes(bytes);
  }
  void End() { std::exchange(user_, nullptr)->OnClosed(); }

 private:
  std::shared_ptr<http::DuplexUser> user_;
  size_t queued_ = 0;
  bool open_ = true;
};

using Pieces = std::vector<absl::string_view>;

// What came of the bytes, and whether the connection is still of use.
struct Outcome {
  std::string seen;
  bool open = true;
};

class WebSocketEcho final : public http::WebSocketUser {
 public:
  WebSocketEcho(std::shared_ptr<http::WebSocket> socket, std::string* seen)
      : socket_(std::move(socket)), seen_(*seen) {}
  void OnMessage(std::string part, bool ends) override {
    absl::StrAppend(&seen_, part, ends ? "\n" : "");
    socket_->Send(http::WebSocket::Form::kBinary, part);
  }
  void OnWritten() override {}
  void OnClosed() override {}

 private:
  const std::shared_ptr<http::WebSocket> socket_;
  std::string& seen_;
};

class SpdyEcho final : public http::SpdyUser {
 public:
  SpdyEcho(std::shared_ptr<http::Spdy> spdy, std::string* seen)
      : spdy_(std::move(spdy)), seen_(*seen) {}
  void OnStream(uint32_t id, const http::SpdyHeaders& headers) override {
    absl::StrAppend(&seen_, "stream ", id);
    for (const auto& [name, value] : headers) absl::StrAppend(&seen_, "\n", name, "=", value);
  }
  void OnData(uint32_t id, std::string data) override {
    // Of each stream, for parts of a frame come as they come.
    if (std::exchange(last_, id) != id) absl::StrAppend(&seen_, "\ndata ", id, " ");
    seen_ += data;
    spdy_->Send(id, std::move(data));
  }
  void OnDataEnd(uint32_t id) override {
    absl::StrAppend(&seen_, "\nend ", id);
    spdy_->EndData(id);
  }
  void OnReset(uint32_t id) override { absl::StrAppend(&seen_, "\nreset ", id); }
  void OnWritten() override {}
  void OnClosed() override {}

 private:
  const std::shared_ptr<http::Spdy> spdy_;
  std::string& seen_;
  uint32_t last_ = 0;
};

// An exchange whose request asks for a WebSocket.
class Handshake final : public http::Exchange {
 public:
  explicit Handshake(std::shared_ptr<Wire> wire) : wire_(std::move(wire)) {
    request_.method = "GET";
    request_.headers = {{"sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="},
                        {"sec-websocket-version", "13"}};
  }
  const http::Request& request() const override { return request_; }
  const TlsSession* tls() const override { return nullptr; }
  void ReadBody(http::BodySink) override {}
  void PauseBody(bool) override {}
  size_t queued_bytes() const override { return 0; }
  void OnTaken(std::function<void()>) override {}
  void Send(http::Response) override {}
  void Start(http::Response) override {}
  bool Write(std::vector<http::Piece>) override { return false; }
  void Finish() override {}
  std::shared_ptr<http::Duplex> Upgrade(http::Response) override { return wire_; }
  void OnClose(std::function<void()>) override {}

 private:
  const std::shared_ptr<Wire> wire_;
  http::Request request_;
};

Outcome BringToWebSocket(const Pieces& pieces) {
  static constexpr absl::string_view kAny[] = {""};
  Outcome out;
  const auto wire = std::make_shared<Wire>();
  Handshake handshake(wire);
  const auto socket = http::WebSocket::Accept(handshake, kAny);
  SKIFF_CHECK(socket != nullptr);
  socket->Use(std::make_shared<WebSocketEcho>(socket, &out.seen));
  for (const absl::string_view piece : pieces) wire->Bring(piece);
  out.open = wire->open();
  wire->End();
  return out;
}

Outcome BringToSpdy(const Pieces& pieces) {
  Outcome out;
  const auto wire = std::make_shared<Wire>();
  const auto spdy = std::make_shared<http::Spdy>(wire);
  spdy->Use(std::make_shared<SpdyEcho>(spdy, &out.seen));
  for (const absl::string_view piece : pieces) wire->Bring(piece);
  out.open = wire->open();
  wire->End();
  return out;
}

Outcome BringToHttp(const Pieces& pieces) {
  using Parser = http::RequestParser;
  Outcome out;
  Parser parser({});
  std::string held;  // What the parser did not take is offered again, with more.
  for (const absl::string_view piece : pieces) {
    held.append(piece.data(), piece.size());
    Parser::State state = Parser::State::kDone;
    while (state != Parser::State::kMore) {
      size_t used = 0;
      state = parser.Feed(held, &used);
      SKIFF_CHECK(used <= held.size());
      held.erase(0, used);
      if (state == Parser::State::kFailed) {
        out.open = false;
        return out;
      }
      if (state != Parser::State::kDone) continue;
      const http::Request request = parser.TakeRequest();
      absl::StrAppend(&out.seen, request.method, " ", request.path, "\n", request.body, "\n");
      for (const auto& [name, value] : request.headers) {
        absl::StrAppend(&out.seen, name, ":", value, "\n");
      }
    }
  }
  return out;
}

void CheckPieces(absl::string_view input, Outcome (*bring)(const Pieces&)) {
  const size_t middle =
      input.empty() ? 0 : static_cast<unsigned char>(input.back()) * input.size() / 256;
  const Outcome once = bring({input});
  const Outcome twice = bring({input.substr(0, middle), input.substr(middle)});
  // What is broken may be seen with its first bytes or its last, and before or after a part of it
  // was passed on.
  if (once.open && twice.open) SKIFF_CHECK(once.seen == twice.seen);
}

}  // namespace

void Http(absl::string_view input) { CheckPieces(input, BringToHttp); }
void WebSocket(absl::string_view input) { CheckPieces(input, BringToWebSocket); }
void Spdy(absl::string_view input) { CheckPieces(input, BringToSpdy); }

}  // namespace skiff::fuzz
