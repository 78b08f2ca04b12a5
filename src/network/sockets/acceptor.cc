#include "network/sockets/acceptor.h"

#include <netinet/tcp.h>

#include <cerrno>

#include "base/status.h"

namespace skiff::network {

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Open(UniqueFd bound, UvExecutor* loop,
                                                         Callback accepted) {
  const int on = 1;
  setsockopt(bound.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (listen(bound.get(), SOMAXCONN) != 0) return ErrnoStatus(errno, "listen for connections");
  std::unique_ptr<Acceptor> out(new Acceptor(loop, std::move(accepted)));
  SKIFF_ASSIGN_OR_RETURN(
      out->socket_,
      WatchedSocket::Open(std::move(bound), loop, [self = out.get()] { self->OnReady(); }));
  return out;
}

void Acceptor::OnReady() {
  constexpr int kMostPerTurn = 16;
  constexpr absl::Duration kPause = absl::Milliseconds(100);
  for (int i = 0; i < kMostPerTurn; ++i) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    UniqueFd socket(accept4(socket_->fd(), reinterpret_cast<sockaddr*>(&peer), &size,
                            SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket.valid()) {
      accepted_(std::move(socket), Endpoint::Of(peer).address);
      continue;
    }
    if (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED) return;
    // The process is out of descriptors or memory. Without a pause the loop would spin.
    socket_->Watch(/*readable=*/false, /*writable=*/false);
    loop_->Cancel(pause_);
    pause_ = loop_->PostAfter(kPause, [this] { Start(); });
    return;
  }
}

void ResetOnClose(int socket, bool reset) {
  const linger at_once{reset ? 1 : 0, 0};
  setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

}  // namespace skiff::network
