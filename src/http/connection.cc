#include "http/connection.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "http/reply.h"

namespace skiff::http {
namespace {

// How much of a refused request is read before its sender is cut off.
constexpr size_t kMaxDiscarded = 64 << 20;
constexpr size_t kParsedBytes = 16 << 10;  // Parsed input is dropped so many at a time.
constexpr int kRequestsATurn = 16;         // Of one client; then come the others.

const char* Phrase(int status) {
  switch (status) {
    case 101:
      return "Switching Protocols";
    case 200:
      return "OK";
    case 201:
      return "Created";
    case 202:
      return "Accepted";
    case 204:
      return "No Content";
    case 206:
      return "Partial Content";
    case 301:
      return "Moved Permanently";
    case 302:
      return "Found";
    case 303:
      return "See Other";
    case 304:
      return "Not Modified";
    case 307:
      return "Temporary Redirect";
    case 308:
      return "Permanent Redirect";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 406:
      return "Not Acceptable";
    case 409:
      return "Conflict";
    case 410:
      return "Gone";
    case 413:
      return "Request Entity Too Large";
    case 415:
      return "Unsupported Media Type";
    case 422:
      return "Unprocessable Entity";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 502:
      return "Bad Gateway";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    default:
      return "Status";
  }
}

// RFC 9110, 8.6 and RFC 9112, 6.1: such an answer ends with its head, and says nothing of a length.
bool IsBodiless(int status) { return status / 100 == 1 || status == 204 || status == 304; }

}  // namespace

class Connection::Reply final : public ReplyBase {
 public:
  Reply(std::shared_ptr<Connection> connection, Request request)
      : ReplyBase(connection->executor_, std::move(request)), connection_(std::move(connection)) {}
  ~Reply() override {
    // An answer that nobody will give any more must not leave the client waiting.
    if (over()) return;
    if (started_) {
      connection_->Close();
    } else {
      Deliver(Response::Text(500, "the request was dropped\n"));
    }
  }

  const TlsSession* tls() const override { return connection_->socket_->tls(); }
  std::string client_address() const override { return connection_->socket_->client_address(); }

  void Deliver(Response response) override {
    if (over()) return;
    done_ = true;
    connection_->AnswerSoon(std::move(response), /*bodiless=*/request_.method == "HEAD");
  }

  void Start(Response head) override {
    if (over()) return;
    NotifyObserver(head.status);
    started_ = true;
    queued_limit_ = head.queued_bytes != 0 ? head.queued_bytes : connection_->limits_.queued_bytes;
    // HTTP/1.0 knows no chunks: the end of the connection is the end of the answer.
    const bool measured = head.length.has_value() || IsBodiless(head.status);
    chunked_ = request_.version >= 11 && !measured;
    if (!chunked_ && !measured) connection_->keep_alive_ = false;
    connection_->patience_ =
        head.may_rest ? connection_->limits_.duplex_time : connection_->limits_.idle_time;
    connection_->SendHead(head, head.length);
    if (request_.method == "HEAD") {
      done_ = true;
      connection_->AnswerDone();
      TellGiver();
      return;
    }
    // A client that has closed its side may be gone altogether; no stream goes on for it for long.
    if (connection_->input_ended_) connection_->SetDeadline(connection_->limits_.header_time);
    if (!head.body.empty()) Write(std::move(head.body));
  }

  bool Write(Pieces pieces) override {
    if (over()) return false;
    size_t bytes = 0;
    for (const auto& piece : pieces) bytes += piece->size();
    if (bytes == 0) return true;
    if (connection_->socket_->queued_bytes() > queued_limit_) {
      connection_->Close();
      return false;
    }
    if (!chunked_) {
      connection_->Push("", std::move(pieces));
      return true;
    }
    pieces.emplace_back(nullptr, "\r\n");
    connection_->Push(absl::StrCat(absl::Hex(bytes), "\r\n"), std::move(pieces));
    return true;
  }

  void Finish() override {
    if (over()) return;
    done_ = true;
    if (chunked_) connection_->Push("0\r\n\r\n");
    connection_->AnswerDone();
  }

  bool chunked() const { return chunked_; }

  size_t queued_bytes() const override { return connection_->socket_->queued_bytes(); }

  void ResumeBody() override { connection_->ParseSoon(); }

  std::shared_ptr<Duplex> Upgrade(Response head) override {
    if (over() || connection_->in_body_) return nullptr;
    done_ = true;
    NotifyObserver(101);
    return connection_->Upgrade(head);
  }

 private:
  const std::shared_ptr<Connection> connection_;
  bool chunked_ = true;
};

Connection::Connection(std::shared_ptr<Socket> socket, Executor* executor,
                       const ConnectionLimits& limits, Handler handler,
                       std::function<void(SocketUser*)> closed)
    : socket_(std::move(socket)),
      executor_(executor),
      limits_(limits),
      handler_(std::move(handler)),
      closed_(std::move(closed)),
      parser_(limits.parser) {}

Connection::~Connection() = default;

std::shared_ptr<Connection> Connection::Begin(std::shared_ptr<Socket> socket, Executor* executor,
                                              const ConnectionLimits& limits, Handler handler,
                                              std::function<void(SocketUser*)> closed) {
  const std::shared_ptr<Connection> out(
      new Connection(std::move(socket), executor, limits, std::move(handler), std::move(closed)));
  out->socket_->Use(out);
  out->SetDeadline(limits.idle_time);
  out->ReadOn();
  return out;
}

void Connection::ReadOn() {
  if (!closing_ && !input_ended_) socket_->ReadOn();
}

void Connection::SetDeadline(absl::Duration from_now) {
  deadline_length_ = from_now;
  if (from_now == absl::InfiniteDuration()) {
    deadline_ = from_now;
    return;
  }
  deadline_ = executor_->clock().Monotonic() + from_now;
  unwritten_at_deadline_set_ = socket_->unwritten();
  if (timer_ != 0 && timer_due_ <= deadline_) return;
  if (timer_ != 0) executor_->Cancel(timer_);
  timer_due_ = deadline_;
  timer_ = executor_->PostAfter(from_now, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

void Connection::OnTimer() {
  timer_ = 0;
  if (closing_ || deadline_ == absl::InfiniteDuration()) return;
  const absl::Duration now = executor_->clock().Monotonic();
  if (now < deadline_) {
    timer_due_ = deadline_;
    timer_ = executor_->PostAfter(deadline_ - now, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->OnTimer();
    });
    return;
  }
  // A large answer on a slow line is no silence.
  const size_t unwritten = socket_->unwritten();
  if (unwritten != 0 && unwritten < unwritten_at_deadline_set_)
    return SetDeadline(deadline_length_);
  Close();
}

void Connection::OnBytes(absl::string_view bytes) {
  if (closing_) return;
  if (close_after_writes_) {
    // Taken and dropped, so that the client gets to read why before its connection is reset.
    discarded_bytes_ += bytes.size();
    if (discarded_bytes_ > kMaxDiscarded) Close();
    return;
  }
  if (upgraded_) {
    SetDeadline(limits_.duplex_time);
    return user_->OnBytes(bytes);
  }
  // What is parsed where it came is copied no more than into its request.
  if (input_.empty()) ParseAll(&bytes);
  input_.append(bytes.data(), bytes.size());
  Parse();
  CountHeld();
}

void Connection::CountHeld() {
  socket_->SetHeld(input_.size() + parser_.body_bytes() + request_bytes_);
}

// The client has nothing more to ask. What it asked is still answered, except what has no end; but
// it may be gone altogether, and nobody else waits for a server that takes its time.
void Connection::OnInputEnd() {
  input_ended_ = true;
  if (upgraded_ && !close_after_writes_) return PassInput();
  const auto reply = reply_.lock();
  if ((reply != nullptr && reply->streaming()) || in_body_) return Close();
  if (close_after_writes_ && socket_->queued_bytes() == 0) return Close();
  if (answering_) SetDeadline(limits_.idle_time);
  Parse();
}

bool Connection::MayParse() const {
  if (closing_ || close_after_writes_) return false;
  if (in_body_) {
    const auto reply = reply_.lock();
    return reply != nullptr && reply->takes_body();
  }
  return !answering_ && socket_->queued_bytes() <= limits_.queued_bytes;
}

void Connection::ParseAll(absl::string_view* input) {
  for (int left = kRequestsATurn; MayParse() && !parse_posted_ && !input->empty();) {
    const RequestParser::State state = ParseOne(input);
    if (state == RequestParser::State::kMore) break;
    if (state == RequestParser::State::kDone && --left == 0) ParseSoon();
  }
}

void Connection::Parse() {
  absl::string_view input = absl::string_view(input_).substr(parsed_);
  ParseAll(&input);
  parsed_ = input_.size() - input.size();
  if (parsed_ == input_.size()) {
    // With its memory, if that is much.
    input_.capacity() > kParsedBytes ? std::string().swap(input_) : input_.clear();
    parsed_ = 0;
  } else if (parsed_ > kParsedBytes) {
    input_.erase(0, parsed_);
    parsed_ = 0;
  }
  if (closing_ || close_after_writes_ || upgraded_) return;
  if (input_ended_) {
    if (MayParse() && !parse_posted_) CloseAfterWrites();
  } else if (input_.size() > limits_.parser.body_bytes + limits_.parser.header_bytes) {
    // Requests sent ahead wait; a client that sends without end is made to wait as well.
    socket_->ReadStop();
  } else {
    ReadOn();
  }
}

RequestParser::State Connection::ParseOne(absl::string_view* input) {
  const bool was_started = parser_.started();
  const bool was_in_body = parser_.in_body();
  size_t used = 0;
  const RequestParser::State state = parser_.Feed(*input, &used);
  input->remove_prefix(used);
  if (state == RequestParser::State::kFailed && in_body_) {
    Close();  // Its answer may be on its way.
  } else if (state == RequestParser::State::kFailed) {
    Fail(parser_.error_status(), parser_.error_text());
  } else if (state == RequestParser::State::kDone) {
    in_body_ ? PassBody(parser_.TakeRequest().body, true) : Dispatch(parser_.TakeRequest());
  } else if (state == RequestParser::State::kHead) {
    in_body_ = true;
    Dispatch(parser_.TakeHead());
  } else if (in_body_) {
    PassBody(parser_.TakeBody(), false);
  } else {
    if (!was_in_body && parser_.in_body()) {
      SetDeadline(limits_.body_time);
    } else if (!was_started) {
      SetDeadline(limits_.header_time);
    }
    if (state == RequestParser::State::kExpectContinue) {
      Push("HTTP/1.1 100 Continue\r\n\r\n");
    }
  }
  return state;
}

void Connection::Dispatch(Request request) {
  SetDeadline(absl::InfiniteDuration());
  patience_ = limits_.idle_time;
  answering_ = true;
  request_bytes_ = request.bytes();
  socket_->SetServed(true);
  keep_alive_ = request.keep_alive;
  version_ = request.version;
  auto reply = std::make_shared<Reply>(shared_from_this(), std::move(request));
  reply_ = reply;
  handler_(std::move(reply));
}

void Connection::PassBody(std::string data, bool ended) {
  const auto reply = reply_.lock();
  if (ended) in_body_ = false;
  if (reply == nullptr) return;
  if (!data.empty()) reply->PassBody(std::move(data));
  if (ended) reply->EndBody();
}

void Connection::Fail(int status, const std::string& text) {
  keep_alive_ = false;
  const Response response = limits_.reject(status, text);
  SendHead(response, response.body[0]->size(), response.body);
  CloseAfterWrites();
}

// Without a length it is a streamed answer.
void Connection::SendHead(const Response& response, std::optional<uint64_t> length, Pieces body) {
  // Who is answered before all was said has nobody who listens to the rest.
  if (in_body_) keep_alive_ = false;
  std::string head;
  head.reserve(256);
  absl::StrAppend(&head, "HTTP/1.1 ", response.status, " ", Phrase(response.status), "\r\n");
  for (const auto& [name, value] : response.headers) {
    absl::StrAppend(&head, name, ": ", value, "\r\n");
  }
  if (response.status == 101) {
    absl::StrAppend(&head, "Connection: Upgrade\r\n\r\n");
    return Push(std::move(head));
  }
  if (IsBodiless(response.status)) {
    // The end of the head is that of the answer.
  } else if (length) {
    absl::StrAppend(&head, "Content-Length: ", *length, "\r\n");
  } else if (version_ >= 11) {
    absl::StrAppend(&head, "Transfer-Encoding: chunked\r\n");
  }
  if (!keep_alive_) {
    absl::StrAppend(&head, "Connection: close\r\n");
  } else if (version_ < 11) {
    absl::StrAppend(&head, "Connection: keep-alive\r\n");
  }
  absl::StrAppend(&head, "\r\n");
  Push(std::move(head), std::move(body));
}

void Connection::Push(std::string head, Pieces pieces) {
  if (closing_) return;
  socket_->Write(std::move(head), std::move(pieces));
  const size_t queued = socket_->queued_bytes();
  blocked_ = blocked_ || queued > limits_.queued_bytes;
  // Who takes nothing of a stream for so long is gone, or never meant to.
  if (answering_ && queued != 0 && deadline_ == absl::InfiniteDuration()) {
    SetDeadline(patience_);
  }
}

void Connection::OnWritten() {
  if (close_after_writes_ && input_ended_ && socket_->queued_bytes() == 0) return Close();
  if (upgraded_ && user_ != nullptr && !close_after_writes_) return user_->OnWritten();
  if (answering_ && !upgraded_ && !input_ended_ && socket_->queued_bytes() == 0) {
    SetDeadline(absl::InfiniteDuration());
  }
  if (const auto reply = reply_.lock()) reply->Taken();
  if (!blocked_ || socket_->queued_bytes() > limits_.queued_bytes) return;
  blocked_ = false;
  if (MayParse()) Parse();
}

void Connection::AnswerSoon(Response response, bool bodiless) {
  executor_->Post([self = shared_from_this(), response = std::move(response), bodiless]() mutable {
    const size_t length = response.body_bytes();
    Pieces body;
    if (!bodiless && length != 0) body = std::move(response.body);
    self->SendHead(response, length, std::move(body));
    self->AnswerDone();
  });
}

void Connection::AnswerDone() {
  answering_ = in_body_ = false;
  request_bytes_ = 0;
  if (closing_) return;
  socket_->SetServed(false);
  CountHeld();
  if (!keep_alive_) return CloseAfterWrites();
  SetDeadline(limits_.idle_time);
  if (parsed_ == input_.size() && !input_ended_) return;
  ParseSoon();
}

// Not inline: the answer may have come from within the handler of this very request.
void Connection::ParseSoon() {
  if (std::exchange(parse_posted_, true)) return;
  executor_->Post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->parse_posted_ = false;
    self->Parse();
  });
}

std::shared_ptr<Duplex> Connection::Upgrade(const Response& head) {
  Response answer = head;
  answer.status = 101;
  SendHead(answer, std::nullopt);
  upgraded_ = true;
  socket_->ReadStop();
  SetDeadline(limits_.duplex_time);
  return shared_from_this();
}

void Connection::Use(std::shared_ptr<DuplexUser> user) {
  user_ = std::move(user);
  PauseInput(input_paused_);
}

void Connection::Write(std::string head, Pieces pieces) {
  if (closing_ || close_after_writes_) return;
  SetDeadline(limits_.duplex_time);
  socket_->Write(std::move(head), std::move(pieces));
}

void Connection::PauseInput(bool paused) {
  input_paused_ = paused;
  if (paused) return socket_->ReadStop();
  // Not inline: what came together with the request goes first, to somebody who is calling just
  // now.
  executor_->Post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->PassInput();
  });
}

void Connection::PassInput() {
  if (closing_ || close_after_writes_ || input_paused_ || user_ == nullptr) return;
  if (const std::string early = std::exchange(input_, "").substr(std::exchange(parsed_, 0));
      !early.empty()) {
    user_->OnBytes(early);
  }
  if (closing_ || close_after_writes_ || input_paused_) return;
  if (!input_ended_) return socket_->ReadOn();
  if (!std::exchange(input_end_told_, true)) user_->OnInputEnd();
}

void Connection::CloseAfterWrites() {
  if (closing_ || std::exchange(close_after_writes_, true)) return;
  if (input_ended_ && socket_->queued_bytes() == 0) return Close();
  // The end of what a process printed may wait for somebody who looks through its beginning.
  SetDeadline(upgraded_ ? limits_.duplex_time : limits_.linger_time);
  if (input_ended_) return;
  // Closing a socket with unread input resets the connection, and the client would lose the answer
  // (RFC 9112 section 9.6): say that it is over, and wait for the client to close.
  socket_->End();
  ReadOn();
}

void Connection::Stop() {
  if (const auto reply = reply_.lock(); reply != nullptr && reply->streaming()) {
    if (reply->chunked()) Push("0\r\n\r\n");
  }
  Close();
}

void Connection::Close() {
  if (std::exchange(closing_, true)) return;
  if (timer_ != 0) executor_->Cancel(timer_);
  timer_ = 0;
  socket_->Close();
  if (const auto reply = reply_.lock()) reply->Gone();
}

void Connection::OnClosed() {
  if (const auto user = std::exchange(user_, nullptr)) user->OnClosed();
  closed_(this);
}

}  // namespace skiff::http
