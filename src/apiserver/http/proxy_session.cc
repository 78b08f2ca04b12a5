#include "apiserver/http/proxy_session.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/html_links.h"
#include "base/status.h"
#include "base/tls.h"
#include "http/parser.h"

namespace skiff::apiserver::http {
namespace {

// The server is not read while more than the first waits for the client, until it is less than the
// second.
constexpr size_t kQueuedBytes = 512 << 10;
constexpr size_t kResumedBytes = 128 << 10;
constexpr size_t kMostQueuedBytes = 64 << 20;  // Never, since the server is made to wait.

// TLS has as long as reaching the server, which is in it.
constexpr absl::Duration kHandshakePatience = absl::Seconds(20);
constexpr char kRedirected[] =
    "the backend attempted to redirect this request, which is not permitted";

bool AsksForUpgrade(const Request& request) {
  return request.HeaderHas("connection", "upgrade") && !request.Header("upgrade").empty();
}

bool IsUncompressedHtml(const Headers& headers) {
  bool html = false;
  for (const auto& [name, value] : headers) {
    if (absl::EqualsIgnoreCase(name, "content-encoding")) return false;
    html |= absl::EqualsIgnoreCase(name, "content-type") &&
            absl::StartsWithIgnoreCase(value, "text/html");
  }
  return html;
}

class ProxySession final : public DuplexUser, public std::enable_shared_from_this<ProxySession> {
 public:
  ProxySession(std::shared_ptr<Exchange> exchange, Executor* loop, ProxyPlace place)
      : exchange_(std::move(exchange)),
        loop_(loop),
        place_(std::move(place)),
        upgrades_(AsksForUpgrade(exchange_->request())),
        in_chunks_(IsSentInChunks(exchange_->request())),
        parser_(/*to_head=*/exchange_->request().method == "HEAD") {}

  void Begin() {
    const auto self = shared_from_this();
    exchange_->OnClose([self] { self->Close(); });
    ProcessSink sink;
    sink.on_output = [self](Output, std::string data) { self->Received(std::move(data)); };
    sink.on_output_end = [self] { self->ServerEnded(); };
    sink.on_drained = [self] { self->PauseClient(false); };
    sink.on_end = [self](const absl::StatusOr<int>& end) {
      end.ok() || self->duplex_ != nullptr ? self->ServerEnded()
                                           : self->Fail(end.status().message());
    };
    place_.connect(std::move(sink), [self](absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
      self->Connected(std::move(stream));
    });
  }

 private:
  void Connected(absl::StatusOr<std::unique_ptr<ProcessStream>> stream) {
    if (exchange_ == nullptr) return;  // The client did not wait for it.
    if (!stream.ok()) return Fail(stream.status().message());
    stream_ = *std::move(stream);
    if (place_.tls) {
      tls_ = std::make_unique<TlsSession>(*place_.tls, place_.server_name);
      stream_->Write(tls_->TakeOutput());
      FailAfter(kHandshakePatience, Unreached("TLS handshake timeout"));
    } else {
      AwaitHead();
    }
    const Request& request = exchange_->request();
    Send(ForwardedHead(request, place_.route, upgrades_));
    if (request.whole && request.body.empty()) return;
    const auto self = shared_from_this();
    exchange_->ReadBody({[self](std::string data) { self->SendBody(std::move(data)); },
                         [self] {
                           if (self->in_chunks_) self->Send("0\r\n\r\n");
                         }});
  }

  void AwaitHead() {
    FailAfter(upgrades_ ? absl::InfiniteDuration() : place_.patience,
              api::ServerTimeout("request did not complete within the allotted timeout"));
  }

  // Instead of what was awaited before.
  void FailAfter(absl::Duration patience, absl::Status why) {
    loop_->Cancel(std::exchange(deadline_, 0));
    if (patience == absl::InfiniteDuration()) return;
    deadline_ = loop_->PostAfter(
        patience, [self = shared_from_this(), why = std::move(why)] { self->FailWith(why); });
  }

  void SendBody(std::string data) {
    if (in_chunks_) {
      data = absl::StrCat(absl::Hex(data.size()), "\r\n", data, "\r\n");
    }
    Send(std::move(data));
  }

  // To the server; until it has agreed on keys, what is for it waits.
  void Send(std::string data) {
    if (stream_ == nullptr) return;
    if (tls_ != nullptr && !tls_->established()) {
      early_ += data;
      return PauseClient(true);
    }
    if (tls_ != nullptr) {
      if (!tls_->Write(data).ok()) return;
      data = tls_->TakeOutput();
    }
    if (!data.empty() && !stream_->Write(std::move(data))) PauseClient(true);
  }

  void PauseClient(bool paused) {
    if (duplex_ != nullptr) {
      duplex_->PauseInput(paused);
    } else if (exchange_ != nullptr) {
      exchange_->PauseBody(paused);
    }
  }

  void Received(std::string data) {
    if (stream_ == nullptr) return;  // It was under way when the client went.
    if (tls_ == nullptr) return Answered(std::move(data));
    std::string plain;
    const bool keyless = !tls_->established();
    const absl::Status fed = tls_->Feed(data, &plain);
    if (const std::string reply = tls_->TakeOutput(); !reply.empty()) stream_->Write(reply);
    if (!fed.ok()) return Fail(fed.message());
    if (keyless && tls_->established()) {
      AwaitHead();
      Send(std::exchange(early_, ""));
      PauseClient(false);
    }
    if (!plain.empty()) Answered(std::move(plain));
    if (tls_ != nullptr && tls_->peer_closed()) ServerEnded();
  }

  void Answered(std::string data) {
    if (duplex_ != nullptr) return ToClient(std::move(data));
    const ResponseParser::State state = parser_.Feed(data);
    if (state == ResponseParser::State::kFailed) return Fail("malformed HTTP response");
    if (parser_.has_head() && !started_) {
      loop_->Cancel(std::exchange(deadline_, 0));
      if (!place_.may_redirect && IsRedirect()) return RefuseRedirect();
      if (parser_.status() == 101) return Upgrade();
    }
    PassAnswer(state == ResponseParser::State::kDone);
  }

  bool IsRedirect() const {
    return parser_.status() / 100 == 3 && absl::c_any_of(parser_.headers(), [](const auto& header) {
             return absl::EqualsIgnoreCase(header.first, "location");
           });
  }

  void RefuseRedirect() {
    const auto exchange = exchange_;
    Close();
    SendText(*exchange, 502, kRedirected);
  }

  // What there is of it, and the end if it is `done`.
  void PassAnswer(bool done) {
    if (!parser_.has_head()) return;
    if (!started_) Start();
    std::string body = parser_.TakeBody();
    if (links_ != nullptr) body = links_->Feed(body, done);
    if (!body.empty()) ToClient(std::move(body));
    if (!done || exchange_ == nullptr) return;
    const auto exchange = exchange_;
    Close();
    exchange->Finish();
  }

  Response Head(const Headers& headers) const {
    Response out;
    out.status = parser_.status();
    for (const auto& [name, value] : headers) out.headers.emplace_back(name, value);
    return out;
  }

  void Start() {
    started_ = true;
    const Headers headers = ReturnedHeaders(parser_.headers(), exchange_->request(), place_.route);
    Response head = Head(headers);
    if (!place_.route.prefix.empty() && parser_.status() != 206 && IsUncompressedHtml(headers)) {
      links_ = std::make_unique<HtmlLinkRewriter>(
          [this, host = std::string(exchange_->request().Header("host"))](const std::string& link) {
            return ReturnedLocation(link, host, place_.route);
          });
    } else {
      head.length = parser_.length();
    }
    head.queued_bytes = kMostQueuedBytes;
    const auto exchange = exchange_;  // The answer to HEAD ends with this.
    exchange->Start(std::move(head));
  }

  void Upgrade() {
    Headers headers = ReturnedHeaders(parser_.headers(), exchange_->request(), place_.route);
    const absl::string_view protocol = exchange_->request().Header("upgrade");
    headers.emplace_back("Upgrade", std::string(protocol));
    // Not asked for, or by somebody who cannot have it.
    duplex_ = upgrades_ ? exchange_->Upgrade(Head(headers)) : nullptr;
    if (duplex_ == nullptr) return Fail("unexpected switch of protocols");
    exchange_ = nullptr;
    duplex_->Use(shared_from_this());
    if (std::string early = parser_.TakeRest(); !early.empty()) ToClient(std::move(early));
  }

  size_t queued_bytes() const {
    return duplex_ != nullptr ? duplex_->queued_bytes() : exchange_->queued_bytes();
  }

  void ToClient(std::string data) {
    if (duplex_ != nullptr) {
      duplex_->Write(std::move(data));
    } else if (exchange_ == nullptr || !exchange_->Write({Shared(std::move(data))})) {
      return;
    }
    if (queued_bytes() <= kQueuedBytes || stream_ == nullptr) return;
    stream_->PauseOutput(true);
    if (duplex_ == nullptr) exchange_->OnTaken([self = shared_from_this()] { self->OnWritten(); });
  }

  // DuplexUser; OnWritten also for the answer's body.
  void OnBytes(absl::string_view bytes) override { Send(std::string(bytes)); }
  void OnInputEnd() override {
    if (stream_ != nullptr) stream_->CloseInput();
  }
  void OnWritten() override {
    if (stream_ == nullptr || (duplex_ == nullptr && exchange_ == nullptr)) return;
    if (queued_bytes() <= kResumedBytes) return stream_->PauseOutput(false);
    if (duplex_ == nullptr) exchange_->OnTaken([self = shared_from_this()] { self->OnWritten(); });
  }
  void OnClosed() override { Close(); }

  // An answer without a length ends so.
  void ServerEnded() {
    if (const auto duplex = duplex_) {
      Close();
      return duplex->Finish();
    }
    if (exchange_ == nullptr) return;
    if (parser_.End() == ResponseParser::State::kDone) return PassAnswer(/*done=*/true);
    Fail("EOF");
  }

  static absl::Status Unreached(absl::string_view why) {
    return api::ServiceUnavailable(absl::StrCat("error trying to reach service: ", why));
  }
  void Fail(absl::string_view why) { FailWith(Unreached(why)); }
  // An answer that has begun is cut off with its exchange.
  void FailWith(const absl::Status& error) {
    const auto exchange = exchange_;
    Close();
    if (exchange != nullptr && !started_) SendError(*exchange, error);
  }

  void Close() {
    loop_->Cancel(std::exchange(deadline_, 0));
    exchange_ = nullptr;
    duplex_ = nullptr;
    // It may be calling just now: it goes a turn later.
    if (stream_ != nullptr) loop_->Post([dropped = std::move(stream_)] {});
  }

  std::shared_ptr<Exchange> exchange_;  // Until it is answered, or upgraded.
  std::shared_ptr<Duplex> duplex_;
  Executor* const loop_;
  const ProxyPlace place_;
  const bool upgrades_;
  const bool in_chunks_;  // The request's body goes to the server so.
  std::unique_ptr<ProcessStream> stream_;
  std::unique_ptr<TlsSession> tls_;
  std::string early_;  // For the server, until it has keys.
  ResponseParser parser_;
  std::unique_ptr<HtmlLinkRewriter> links_;  // Null: the body passes unchanged.
  Executor::TimerId deadline_ = 0;           // Of the handshake, then of the answer's head.
  bool started_ = false;
};

}  // namespace

const TlsContext& AnyCertificate() {
  static const TlsContext* const context = [] {
    TlsOptions options;
    options.role = TlsOptions::Role::kClient;
    options.peer = TlsOptions::Peer::kAnybody;
    options.allow_1_2 = true;
    absl::StatusOr<TlsContext> made = TlsContext::Make(options);
    SKIFF_CHECK(made.ok());
    return new TlsContext(*std::move(made));
  }();
  return *context;
}

void ServeProxy(std::shared_ptr<Exchange> exchange, Executor* loop, ProxyPlace place) {
  place.route.client = exchange->client_address();
  std::make_shared<ProxySession>(std::move(exchange), loop, std::move(place))->Begin();
}

}  // namespace skiff::apiserver::http
