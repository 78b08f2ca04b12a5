#include "sdk/shim/session_stream.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "base/poll_for.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

constexpr size_t kSmallPayloadBytes = 4096;
constexpr char kBrokenSessionPayload[] = "skiff.dev/session-broken";

int HttpCodeOfErrno(int error_number) {
  switch (error_number) {
    case ENOENT:
    case ESRCH:
      return 404;
    case EACCES:
    case EPERM:
    case EROFS:
      return 403;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
    case ENOMEM:
    case EAGAIN:
    case EMFILE:
    case ENFILE:
      return 429;
    case ECONNREFUSED:
    case ETIMEDOUT:
    case EIO:
      return 503;
    case EOPNOTSUPP:
      return 405;
    default:
      return 400;
  }
}

absl::Status ErrorOfFailureFrame(absl::string_view payload) {
  const std::pair<absl::string_view, std::string> parts =
      absl::StrSplit(payload, absl::MaxSplits(' ', 1));
  int error_number = 0;
  if (!absl::SimpleAtoi(parts.first, &error_number)) return SessionBroken("malformed response");
  if (error_number == kFailurePaused) return SandboxPaused();
  if (error_number == kFailureHalted) return AbortedBecause("SandboxStopped", parts.second);
  return error_number == 0 ? SessionBroken(parts.second) : SandboxErrno(error_number, parts.second);
}

absl::Status BrokenByErrno(ssize_t result) {
  const bool closed = result == 0 || errno == EPIPE || errno == ECONNRESET;
  return SessionBroken(closed ? "it was closed" : strerrordesc_np(errno));
}

}  // namespace

size_t FramePayloadSize(const char* header) {
  uint32_t length = 0;
  std::memcpy(&length, header + 1, sizeof length);
  return ntohl(length);
}

std::string FrameHeader(char type, size_t size) {
  std::string header(kFrameHeaderBytes, type);
  const uint32_t length = htonl(static_cast<uint32_t>(size));
  std::memcpy(&header[1], &length, sizeof length);
  return header;
}

absl::Status SandboxErrno(int error_number, const std::string& message) {
  const char* const name = strerrorname_np(error_number);
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason(name == nullptr ? "EIO" : name);
  status.set_code(HttpCodeOfErrno(error_number));
  // The message is set apart, because a path need not be UTF-8 as a protobuf string must.
  const absl::Status packed = api::FromMetaStatus(status);
  absl::Status out(packed.code(), message);
  packed.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { out.SetPayload(url, payload); });
  return out;
}

absl::Status AbortedBecause(const std::string& reason, const std::string& message) {
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason(reason);
  status.set_code(409);
  const absl::Status packed = api::FromMetaStatus(status);
  absl::Status out = absl::AbortedError(message);  // By its HTTP code it would be kAlreadyExists.
  packed.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { out.SetPayload(url, payload); });
  return out;
}

absl::Status SandboxPaused() { return AbortedBecause("SandboxPaused", "it is paused: resume it"); }

std::string ReasonOfSandboxError(const absl::Status& status) {
  return status.ok() ? "" : api::ToMetaStatus(status).reason();
}

absl::Status BlameOldShim(absl::Status status, absl::string_view action) {
  if (!absl::IsUnimplemented(status)) return status;
  return absl::UnimplementedError(absl::StrCat(
      "cannot ", action, ": that needs a sandbox that a current version of Skiff has started"));
}

absl::Status SessionBroken(absl::string_view why) {
  absl::Status status = absl::UnavailableError(
      absl::StrCat("the connection to the container broke, and the outcome is unknown: ", why));
  status.SetPayload(kBrokenSessionPayload, absl::Cord());
  return status;
}

bool IsSessionBroken(const absl::Status& status) {
  return status.GetPayload(kBrokenSessionPayload).has_value();
}

absl::Status MakeSessionSockets(UniqueFd* one, UniqueFd* other) {
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
    return ErrnoStatus(errno, "socketpair");
  }
  one->Reset(pair[0]);
  other->Reset(pair[1]);
  const int bytes = 1 << 20;
  for (const int fd : pair) {
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof bytes) == 0) continue;
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<int64_t>> ParseSessionNumbers(absl::string_view text, size_t count) {
  std::vector<int64_t> numbers;
  for (const absl::string_view word : absl::StrSplit(text, ' ')) {
    if (!absl::SimpleAtoi(word, &numbers.emplace_back())) return SessionBroken("malformed number");
  }
  if (numbers.size() < count) return SessionBroken("malformed response");
  return numbers;
}

SessionRequest& SessionRequest::Add(absl::string_view key, const absl::AlphaNum& value) {
  if (absl::StrContains(value.Piece(), '\0')) key_with_zero_ = std::string(key);
  absl::StrAppend(&bytes_, key, "=", value);
  bytes_.push_back('\0');
  return *this;
}

absl::Status SessionRequest::AddEnvironment(const std::map<std::string, std::string>& env) {
  for (const auto& [name, value] : env) {
    if (name.empty() || absl::StrContains(name, '=')) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", name, "\" is not the name of an environment variable"));
    }
    Add("env", absl::StrCat(name, "=", value));
  }
  return absl::OkStatus();
}

absl::Status SessionRequest::Check() const {
  if (!key_with_zero_.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("a value of ", key_with_zero_, " has a zero byte"));
  }
  if (bytes_.size() > kMaxRequestBytes) return SandboxErrno(E2BIG, "argument list too long");
  return absl::OkStatus();
}

absl::Status SessionStream::AwaitReady(int event) const {
  pollfd wait{socket_.get(), static_cast<int16_t>(event), 0};
  const int millis = static_cast<int>(absl::ToInt64Milliseconds(kStallLimit));
  if (PollFor(&wait, 1, millis) != 0) return absl::OkStatus();
  return SessionBroken(absl::StrCat("no response for ", absl::FormatDuration(kStallLimit)));
}

absl::Status SessionStream::AwaitWritable() const { return AwaitReady(POLLOUT); }

absl::Status SessionStream::SendBytes(absl::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n >= 0) {
      bytes.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      SKIFF_RETURN_IF_ERROR(AwaitWritable());
    } else if (errno != EINTR) {
      return BrokenByErrno(n);
    }
  }
  return absl::OkStatus();
}

absl::Status SessionStream::SendHeader(char type, size_t size) {
  return SendBytes(FrameHeader(type, size));
}

absl::Status SessionStream::Send(char type, absl::string_view payload) {
  // The peer wakes up once for a small frame.
  if (payload.size() <= kSmallPayloadBytes) {
    return SendBytes(absl::StrCat(FrameHeader(type, payload.size()), payload));
  }
  SKIFF_RETURN_IF_ERROR(SendHeader(type, payload.size()));
  return SendBytes(payload);
}

absl::Status SessionStream::Send(const SessionRequest& request) {
  SKIFF_RETURN_IF_ERROR(request.Check());
  return Send(kFrameRequest, request.bytes());
}

absl::Status SessionStream::ReadPayload(char* bytes, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t n = recv(socket_.get(), bytes + done, size - done, MSG_DONTWAIT);
    if (n > 0) {
      done += static_cast<size_t>(n);
    } else if (n < 0 && errno == EAGAIN) {
      SKIFF_RETURN_IF_ERROR(AwaitReady(POLLIN));
    } else if (n == 0 || errno != EINTR) {
      return BrokenByErrno(n);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<SessionFrame> SessionStream::Receive(size_t* data_size) {
  char header[kFrameHeaderBytes];
  SKIFF_RETURN_IF_ERROR(ReadPayload(header, sizeof header));
  SessionFrame frame{header[0], ""};
  const size_t size = FramePayloadSize(header);
  if (frame.type == kFrameData && data_size != nullptr) {
    *data_size = size;
    return frame;
  }
  if (frame.type == kFrameData || size > kMaxPayloadBytes) {
    return SessionBroken("malformed response");
  }
  frame.payload.resize(size);
  SKIFF_RETURN_IF_ERROR(ReadPayload(frame.payload.data(), size));
  if (frame.type == kFrameFailure) return ErrorOfFailureFrame(frame.payload);
  return frame;
}

absl::StatusOr<std::string> SessionStream::ReceiveOk() {
  SKIFF_ASSIGN_OR_RETURN(SessionFrame frame, Receive());
  if (frame.type != kFrameOk) return SessionBroken("unexpected response");
  return std::move(frame.payload);
}

// Reads no byte of the next frame, so that the socket is readable whenever one is waiting.
absl::StatusOr<SessionFrame> SessionStream::ReceiveNow() {
  while (true) {
    const size_t have = partial_.size();
    const size_t size = have < kFrameHeaderBytes ? 0 : FramePayloadSize(partial_.data());
    if (size > kMaxPayloadBytes) return SessionBroken("malformed response");
    if (have == kFrameHeaderBytes + size) break;
    partial_.resize(kFrameHeaderBytes + size);
    const ssize_t n = recv(socket_.get(), &partial_[have], partial_.size() - have, MSG_DONTWAIT);
    partial_.resize(have + (n > 0 ? static_cast<size_t>(n) : 0));
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return SessionFrame{};
    if (n <= 0) return BrokenByErrno(n);
  }
  SessionFrame frame{partial_[0], partial_.substr(kFrameHeaderBytes)};
  partial_.clear();
  if (frame.type == kFrameFailure) return ErrorOfFailureFrame(frame.payload);
  return frame;
}

}  // namespace skiff::sdk
