#include "grpc/socket_session.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "base/status.h"

namespace skiff::grpc {

absl::StatusOr<std::shared_ptr<SocketSession>> SocketSession::Open(
    Role role, UniqueFd socket, UvExecutor* loop, std::function<void()> on_progress) {
  auto out = std::make_shared<SocketSession>(role, std::move(on_progress));
  SKIFF_ASSIGN_OR_RETURN(out->socket_,
                         WatchedSocket::Open(std::move(socket), loop, [weak = std::weak_ptr(out)] {
                           if (const auto self = weak.lock()) self->OnReady();
                         }));
  out->Flush();
  return out;
}

SocketSession::SocketSession(Role role, std::function<void()> on_progress)
    : on_progress_(std::move(on_progress)),
      session_({.is_server = role == Role::kServer,
                .check_headers = false,
                .max_streams = 16,
                .max_input_bytes = 16 << 20}) {}

void SocketSession::OnReady() {
  if (session_.failure().empty()) Read();
  if (session_.failure().empty()) Write();
  // A peer that does not read is not read from, so that replies to it cannot pile up.
  const bool works = session_.failure().empty();
  socket_->Watch(works && unsent_.empty(), works && !unsent_.empty());
  on_progress_();
}

void SocketSession::Read() {
  char buffer[16384];
  const ssize_t count = recv(socket_->fd(), buffer, sizeof buffer, 0);
  if (count == 0) session_.Fail("the connection was closed");
  if (count < 0 && errno != EAGAIN && errno != EINTR) {
    session_.Fail(ErrnoStatus(errno, "read").message());
  }
  if (count > 0) session_.Feed(absl::string_view(buffer, static_cast<size_t>(count)));
}

void SocketSession::Write() {
  unsent_ += session_.TakeOutput();
  if (!unsent_.empty()) {
    const ssize_t sent = send(socket_->fd(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    // After an error, what the peer sent before it closed is still to be read.
    const bool broken = sent < 0 && errno != EAGAIN && errno != EINTR;
    unsent_.erase(0, broken ? unsent_.size() : static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  }
  if (unsent_.empty() && session_.ended()) {
    session_.Fail("the peer ended the session, or does not speak gRPC");
  }
}

}  // namespace skiff::grpc
