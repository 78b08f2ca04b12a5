#include "network/ingress/http1_connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "network/ingress/proxy_loop.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kUsualHeadBytes = 512;
constexpr uint64_t kSmallBodyBytes = 16 << 10;
// This much output is written at once, without waiting for the end of the loop's turn.
constexpr size_t kEagerFlushBytes = 64 << 10;
// The start of the HTTP/2 connection preface. It has the form of a head.
constexpr absl::string_view kPrefaceHead = "PRI * HTTP/2.0\r\n\r\n";

void ReserveForMessage(const Head& head, std::string* output) {
  if (!output->empty()) return;
  output->reserve(kUsualHeadBytes + std::min(head.length.value_or(0), kSmallBodyBytes));
}

}  // namespace

Stream* Http1Connection::Open(const Head& request, StreamHandler* handler) {
  if (closing() || handler_ != nullptr) return nullptr;
  handler_ = handler;
  state_ = Input::kHead;
  head_request_ = request.method == "HEAD";
  upgrade_requested_ = !request.upgrade.empty();
  SetDeadline(0);
  ReportBusy(true);
  std::string& out = output();
  ReserveForMessage(request, &out);
  absl::StrAppend(&out, request.method, " ", request.target,
                  " HTTP/1.1\r\nHost: ", request.authority, "\r\n");
  if (request.accepts_trailers) out += "TE: trailers\r\nConnection: TE\r\n";
  FinishHead(request, /*may_chunk=*/true);
  return this;
}

void Http1Connection::SendResponse(const Head& head) {
  const bool informational = head.status < 200 && head.status != 101;
  if (informational && http10_) return;  // RFC 9110, 15.2.
  std::string& out = output();
  ReserveForMessage(head, &out);
  absl::StrAppend(&out, "HTTP/1.1 ", head.status, " ",
                  head.reason.empty() ? ReasonPhrase(head.status) : head.reason, "\r\n");
  if (informational) {
    AppendFields(head.fields, &out);
    out += "\r\n";
    return Schedule();
  }
  if (head.status == 101) {
    FinishHead(head, /*may_chunk=*/false);
    return StartTunnel();
  }
  // The rest of a request that is answered early is not read.
  if (state_ != Input::kComplete || (http10_ && head.has_body && !head.length)) keep_alive_ = false;
  if (!keep_alive_) {
    out += "Connection: close\r\n";
  } else if (http10_) {
    out += "Connection: keep-alive\r\n";
  }
  if (!head.has_body && !head.length && !head_request_ && head.status != 204 &&
      head.status != 304) {
    out += "Content-Length: 0\r\n";
  }
  FinishHead(head, /*may_chunk=*/!http10_);
}

void Http1Connection::FinishHead(const Head& head, bool may_chunk) {
  std::string& out = output();
  AppendFields(head.fields, &out);
  if (!head.upgrade.empty()) {
    absl::StrAppend(&out, "Connection: Upgrade\r\nUpgrade: ", head.upgrade, "\r\n");
  }
  sent_all_ = !head.has_body;
  unsent_bytes_ = head.length.value_or(0);
  if (head.length || !head.has_body) {
    framing_ = Framing::kLength;
    if (head.length) absl::StrAppend(&out, "Content-Length: ", *head.length, "\r\n");
  } else if (may_chunk) {
    framing_ = Framing::kChunks;
    out += "Transfer-Encoding: chunked\r\n";
  } else {
    framing_ = Framing::kRestOfConnection;
  }
  out += "\r\n";
  Schedule();
}

void Http1Connection::StartTunnel() {
  keep_alive_ = false;
  sent_all_ = false;
  framing_ = Framing::kRestOfConnection;
  decoder_.ExpectRestOfConnection();
  state_ = Input::kBody;
  parse_wanted_ = true;
  Schedule();
}

void Http1Connection::SendData(absl::string_view data) {
  if (data.empty() || closing()) return;
  std::string& out = output();
  if (framing_ == Framing::kChunks) {
    absl::StrAppend(&out, absl::Hex(data.size()), "\r\n", data, "\r\n");
  } else {
    if (framing_ == Framing::kLength && data.size() > unsent_bytes_) return Close();
    unsent_bytes_ -= data.size();
    out.append(data.data(), data.size());
  }
  if (out.size() >= kEagerFlushBytes) Flush();
  Schedule();
}

void Http1Connection::SendEnd(const Fields& trailers) {
  sent_all_ = framing_ != Framing::kLength || unsent_bytes_ == 0;
  if (framing_ == Framing::kRestOfConnection) return EndOutput();
  if (framing_ != Framing::kChunks) return;
  output() += "0\r\n";
  AppendFields(trailers, &output());
  output() += "\r\n";
  Schedule();
}

bool Http1Connection::congested() const {
  const bool is_congested = backlog() > kCongestedBytes;
  writable_wanted_ |= is_congested;
  return is_congested;
}

void Http1Connection::Pause(bool paused) {
  paused_ = paused;
  UpdateReading();
}

// Requests that a client sends ahead are read up to a limit, so that its disconnection is noticed.
void Http1Connection::UpdateReading() {
  if (!closing()) SetReading(!paused_ && input_.size() <= kMaxHeadBytes);
}

void Http1Connection::Release() {
  handler_ = nullptr;
  paused_ = false;
  if (closing()) return;
  if (!keep_alive_ || !sent_all_ || state_ != Input::kComplete) {
    return to_client() ? CloseAfterOutput() : Close();
  }
  SetDeadline(kIdleMs);
  ReportBusy(false);
  UpdateReading();
  if (!to_client()) return backlog() == 0 ? loop()->KeepForReuse(this) : Close();
  state_ = Input::kHead;
  parse_wanted_ = true;
  Schedule();
}

void Http1Connection::Work() {
  if (backlog() > kCongestedBytes / 2) {
    // A client that reads slowly is not idle.
    if (handler_ == nullptr && !head_started_) SetDeadline(kIdleMs);
  } else if (std::exchange(writable_wanted_, false) && handler_ != nullptr) {
    handler_->OnWritable();
  }
  if (std::exchange(parse_wanted_, false) && !input_.empty()) ParseBuffered();
}

void Http1Connection::OnInput(absl::string_view bytes) {
  if (!input_.empty()) {
    input_.append(bytes.data(), bytes.size());
    return ParseBuffered();
  }
  Parse(&bytes);
  if (bytes.empty()) return;
  input_.assign(bytes.data(), bytes.size());
  ReportHeld(input_.size());
}

void Http1Connection::ParseBuffered() {
  absl::string_view rest = input_;
  Parse(&rest);
  input_.erase(0, input_.size() - rest.size());
  if (input_.empty()) input_.shrink_to_fit();
  ReportHeld(input_.size());
  UpdateReading();
}

void Http1Connection::Parse(absl::string_view* input) {
  while (!closing() && state_ != Input::kComplete) {
    if (!(state_ == Input::kHead ? ParseHead(input) : ParseBody(input))) return;
  }
  // Bytes after the end of a response must never be taken for the next one.
  if (!to_client() && !input->empty()) Close();
}

bool Http1Connection::ParseHead(absl::string_view* input) {
  if (input->empty()) return false;
  if (to_client()) {
    if (!std::exchange(head_started_, true) && !first_request_) SetDeadline(kRequestHeadMs);
    if (backlog() > kCongestedBytes) {
      head_started_ = false;
      parse_wanted_ = true;
      SetDeadline(kIdleMs);
      return false;
    }
    input->remove_prefix(std::min(input->find_first_not_of("\r\n"), input->size()));
  }
  const size_t size = FindHeadEnd(*input, searched_);
  searched_ = size == 0 ? input->size() : 0;
  if (std::max(size, searched_) > kMaxHeadBytes) {
    Reject(431);
    return false;
  }
  if (size == 0) return false;
  const absl::string_view text = input->substr(0, size);
  if (to_client() && std::exchange(first_request_, false) && text == kPrefaceHead) {
    loop()->ServeHttp2(Detach(), std::exchange(*input, {}));
    return false;
  }
  input->remove_prefix(size);
  head_started_ = false;
  to_client() ? OnRequest(text) : OnResponseHead(text);
  return true;
}

void Http1Connection::OnRequest(absl::string_view text) {
  Http1Head parsed;
  if (const int status = ParseRequestHead(text, &parsed); status != 0) return Reject(status);
  Head& head = parsed.head;
  head.has_body = parsed.chunked || head.length > 0U;
  parsed.chunked ? decoder_.ExpectChunks() : decoder_.ExpectLength(head.length.value_or(0));
  state_ = head.has_body ? Input::kBody : Input::kComplete;
  keep_alive_ = parsed.keep_alive;
  http10_ = parsed.http10;
  head_request_ = head.method == "HEAD";
  sent_all_ = false;
  SetDeadline(0);
  ReportBusy(true);
  Relay* const relay = loop()->AddRelay(this);
  handler_ = relay->client_handler();
  relay->Start(peer(), head);
}

void Http1Connection::OnResponseHead(absl::string_view text) {
  Http1Head parsed;
  Head& head = parsed.head;
  if (ParseResponseHead(text, &parsed) != 0) return Reject(502);
  if (head.status == 101) {
    if (!upgrade_requested_ || head.upgrade.empty()) return Reject(502);
    head.length.reset();
    head.has_body = true;
    StartTunnel();
    return handler_->OnResponse(head);
  }
  if (head.status == 100) return;
  if (head.status < 200) return handler_->OnResponse(head);
  head.upgrade = {};
  if (head.status == 204) head.length.reset();
  head.has_body = !head_request_ && head.status != 204 && head.status != 304 && head.length != 0U;
  keep_alive_ = parsed.keep_alive;
  if (parsed.chunked) {
    decoder_.ExpectChunks();
  } else if (head.length) {
    decoder_.ExpectLength(*head.length);
  } else if (head.has_body) {
    decoder_.ExpectRestOfConnection();
    keep_alive_ = false;
  }
  state_ = head.has_body ? Input::kBody : Input::kComplete;
  handler_->OnResponse(head);
}

bool Http1Connection::ParseBody(absl::string_view* input) {
  absl::string_view data;
  Fields trailers;
  const BodyDecoder::Step step = decoder_.Next(input, &data, &trailers);
  if (step == BodyDecoder::Step::kNeedInput) return false;
  if (step == BodyDecoder::Step::kData) {
    handler_->OnData(data);
  } else if (step == BodyDecoder::Step::kEnd) {
    state_ = Input::kComplete;
    handler_->OnEnd(trailers);
  } else {
    Reject(400);
  }
  return true;
}

void Http1Connection::Reject(int status) {
  keep_alive_ = false;
  if (handler_ != nullptr) return handler_->OnFailure(Failure::kMalformed);
  absl::StrAppend(&output(), "HTTP/1.1 ", status, " ", ReasonPhrase(status),
                  "\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
  CloseAfterOutput();
}

// As with nginx, a client that shuts its side down before the response has gone away.
void Http1Connection::OnEndOfInput() {
  keep_alive_ = false;
  if (handler_ == nullptr) return to_client() ? CloseAfterOutput() : Close();
  if (state_ != Input::kBody || !decoder_.ends_with_connection()) {
    return handler_->OnFailure(Failure::kClosed);
  }
  state_ = Input::kComplete;
  handler_->OnEnd({});
}

void Http1Connection::OnDeadline() { to_client() && head_started_ ? Reject(408) : Close(); }

void Http1Connection::OnGone(Failure failure) {
  if (handler_ != nullptr) handler_->OnFailure(failure);
}

}  // namespace skiff::network::ingress
