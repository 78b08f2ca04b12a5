#include "network/dns/sockets.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/status.h"

namespace skiff::network::dns {
namespace {

constexpr size_t kLengthPrefixBytes = 2;
constexpr size_t kMostQueuedOutput = 64 << 10;
constexpr int kMostUnanswered = 32;

}  // namespace

size_t MostSockets() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return std::clamp<size_t>(files.rlim_cur / 16, 8, 256);
}

absl::StatusOr<std::unique_ptr<MessageStream>> MessageStream::Open(UniqueFd socket,
                                                                   UvExecutor* loop,
                                                                   Callbacks callbacks) {
  std::unique_ptr<MessageStream> stream(new MessageStream(std::move(callbacks)));
  SKIFF_ASSIGN_OR_RETURN(
      stream->socket_,
      WatchedSocket::Open(std::move(socket), loop, [self = stream.get()] { self->OnReady(); }));
  stream->socket_->Watch(/*readable=*/true, /*writable=*/false);
  return stream;
}

void MessageStream::Send(absl::string_view message) {
  --unanswered_;
  if (!message.empty()) {
    output_.push_back(static_cast<char>(message.size() >> 8));
    output_.push_back(static_cast<char>(message.size() & 0xff));
    output_.append(message.data(), message.size());
  }
  socket_->Watch(/*readable=*/false, /*writable=*/true);
}

bool MessageStream::HasRoom() const {
  return output_.size() < kMostQueuedOutput && unanswered_ < kMostUnanswered;
}

size_t MessageStream::NextMessageSize() const {
  if (input_.size() < kLengthPrefixBytes) return 0;
  const size_t size =
      kLengthPrefixBytes + (static_cast<uint8_t>(input_[0]) << 8) + static_cast<uint8_t>(input_[1]);
  return input_.size() < size ? 0 : size;
}

bool MessageStream::Read() {
  if (input_ended_ || NextMessageSize() != 0) return true;
  char bytes[4096];
  const ssize_t size = recv(socket_->fd(), bytes, sizeof bytes, 0);
  if (size < 0) return errno == EAGAIN || errno == EINTR;
  input_ended_ = size == 0;
  input_.append(bytes, static_cast<size_t>(size));
  return true;
}

bool MessageStream::Flush() {
  if (output_.empty()) return true;
  const ssize_t size = send(socket_->fd(), output_.data(), output_.size(), MSG_NOSIGNAL);
  if (size < 0) return errno == EAGAIN || errno == EINTR;
  output_.erase(0, static_cast<size_t>(size));
  return true;
}

void MessageStream::OnReady() {
  // The copies outlive this object if a callback destroys it.
  const Callbacks callbacks = callbacks_;
  const std::shared_ptr<bool> alive = alive_;
  bool healthy = Read();
  while (healthy && HasRoom() && NextMessageSize() != 0) {
    const size_t size = NextMessageSize();
    const std::string message = input_.substr(kLengthPrefixBytes, size - kLengthPrefixBytes);
    input_.erase(0, size);
    ++unanswered_;
    callbacks.on_message(message);
    if (!*alive) return;
  }
  healthy = healthy && Flush();
  const bool backlog = NextMessageSize() != 0;
  if (!healthy || (input_ended_ && !backlog && unanswered_ <= 0 && output_.empty())) {
    socket_->Watch(/*readable=*/false, /*writable=*/false);
    return callbacks.on_end();
  }
  // A writable socket brings this function back to work on the backlog.
  socket_->Watch(!input_ended_ && !backlog, !output_.empty() || (backlog && HasRoom()));
}

}  // namespace skiff::network::dns
