#include "docker/http/connection.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_join.h"

namespace skiff::docker {
namespace {

using ParseState = http::RequestParser::State;

constexpr size_t kReceiveBytes = 64 << 10;
// The query of a build has its arguments and labels, and a header has every registry's credentials.
constexpr size_t kMaxHeadBytes = 1 << 20;

absl::Status ClientGone() { return absl::CancelledError("the client has closed the connection"); }

}  // namespace

Connection::Connection(UniqueFd socket)
    : socket_(std::move(socket)),
      parser_(
          {.header_bytes = kMaxHeadBytes, .in_parts = [](const http::Request&) { return true; }}) {}

// If a socket is closed with unread input, the client reads ECONNRESET instead of the end.
Connection::~Connection() {
  shutdown(fd(), SHUT_RDWR);
  while (Receive()) input_.clear();
}

bool Connection::Receive() {
  char buffer[kReceiveBytes];
  const ssize_t size = TEMP_FAILURE_RETRY(recv(fd(), buffer, sizeof buffer, 0));
  if (size > 0) input_.append(buffer, static_cast<size_t>(size));
  return size > 0;
}

ParseState Connection::Parse() {
  while (true) {
    size_t used = 0;
    const ParseState state = parser_.Feed(input_, &used);
    input_.erase(0, used);
    if (state != ParseState::kExpectContinue) return state;
    Write({"HTTP/1.1 100 Continue\r\n\r\n"}).IgnoreError();
  }
}

absl::StatusOr<http::Request> Connection::ReadHead() {
  ParseState state = Parse();
  for (; state == ParseState::kMore; state = Parse()) {
    if (!Receive()) return ClientGone();
  }
  if (state == ParseState::kFailed) return absl::InvalidArgumentError(parser_.error_text());
  in_body_ = state == ParseState::kHead;
  http::Request request = in_body_ ? parser_.TakeHead() : parser_.TakeRequest();
  pending_ = std::exchange(request.body, "");
  return request;
}

absl::StatusOr<absl::string_view> Connection::ReadBody() {
  while (pending_.empty() && in_body_) {
    if (!Receive()) return ClientGone();
    const ParseState state = Parse();
    if (state == ParseState::kFailed) return absl::InvalidArgumentError(parser_.error_text());
    in_body_ = state != ParseState::kDone;
    pending_ = in_body_ ? parser_.TakeBody() : parser_.TakeRequest().body;
  }
  returned_ = std::exchange(pending_, "");
  return absl::string_view(returned_);
}

absl::string_view Connection::ReadRaw() {
  if (input_.empty()) Receive();
  returned_ = std::exchange(input_, "");
  return returned_;
}

absl::Status Connection::Write(std::initializer_list<absl::string_view> pieces) {
  const std::string joined = pieces.size() == 1 ? "" : absl::StrJoin(pieces, "");
  absl::string_view rest = pieces.size() == 1 ? *pieces.begin() : joined;
  MutexLock lock(&write_mutex_);
  while (!rest.empty()) {
    const ssize_t sent = TEMP_FAILURE_RETRY(send(fd(), rest.data(), rest.size(), MSG_NOSIGNAL));
    if (sent < 0) return ClientGone();
    rest.remove_prefix(static_cast<size_t>(sent));
  }
  return absl::OkStatus();
}

void Connection::Close() {
  cancellation_.Cancel();
  // After a hang-up, input that has already arrived can still be read.
  shutdown(fd(), SHUT_RDWR);
  MutexLock lock(&callback_mutex_);
  closed_ = true;
  for (const auto& [key, callback] : std::exchange(callbacks_, {})) callback();
}

uint64_t Connection::AddCallback(std::function<void()> callback) {
  MutexLock lock(&callback_mutex_);
  if (closed_) {
    callback();
    return 0;
  }
  callbacks_[++last_key_] = std::move(callback);
  return last_key_;
}

void Connection::RemoveCallback(uint64_t key) {
  MutexLock lock(&callback_mutex_);
  callbacks_.erase(key);
}

}  // namespace skiff::docker
