#include "network/wake/held_connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <utility>

#include "base/status.h"
#include "network/sockets/acceptor.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kHeldConnectTimeout = absl::Seconds(4);
constexpr absl::Duration kHeldDrainTimeout = absl::Minutes(1);

}  // namespace

absl::Status HeldConnection::Connect(UniqueFd server) {
  ResetOnClose(server.get());
  SKIFF_ASSIGN_OR_RETURN(
      server_, WatchedSocket::Open(std::move(server), loop_, [this] { OnServerReady(); }));
  server_->Watch(/*readable=*/false, /*writable=*/true);
  stage_ = Stage::kConnecting;
  SetTimer(kHeldConnectTimeout, Stage::kWaiting);
  return absl::OkStatus();
}

bool HeldConnection::ClientHasClosed() const {
  pollfd client{waiting_client_.get(), POLLRDHUP, 0};
  return poll(&client, 1, 0) > 0;
}

void HeldConnection::SetTimer(absl::Duration delay, Stage then) {
  loop_->Cancel(timer_);
  timer_ = loop_->PostAfter(delay, [this, then] { Enter(then); });
}

void HeldConnection::Enter(Stage stage) {
  if (std::exchange(stage_, stage) == stage) return;
  if (stage == Stage::kWaiting) server_.reset();
  const std::function<void()> changed = changed_;
  changed();
}

void HeldConnection::OnServerReady() {
  if (stage_ != Stage::kConnecting) return Pump();
  loop_->Cancel(timer_);
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(server_->fd(), SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) return Enter(Stage::kWaiting);
  auto client = WatchedSocket::Open(std::move(waiting_client_), loop_, [this] { Pump(); });
  if (!client.ok()) return Enter(Stage::kEnded);
  client_ = *std::move(client);
  // A peer that has vanished must not keep the workload awake.
  const int on = 1;
  for (const int fd : {client_->fd(), server_->fd()}) {
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  }
  Pump();
}

void HeldConnection::Pump() {
  using enum BytePump::State;
  const BytePump::State down = download_.Run(server_->fd(), client_->fd(), nullptr);
  if (down == kFailed || down == kSinkFailed) return Enter(Stage::kEnded);
  const BytePump::State up = upload_.Run(client_->fd(), server_->fd(), nullptr);
  if (up == kFailed) return Enter(Stage::kEnded);
  // A server that takes no more input may still have sent a response.
  if (down == kEnded && (up == kEnded || up == kSinkFailed)) {
    ResetOnClose(client_->fd(), false);
    ResetOnClose(server_->fd(), false);
    return Enter(Stage::kEnded);
  }
  client_->Watch(up == kNeedsInput, down == kNeedsRoom);
  server_->Watch(down == kNeedsInput, up == kNeedsRoom);
  if (down == kEnded) SetTimer(kHeldDrainTimeout, Stage::kEnded);
  Enter(down == kEnded ? Stage::kDraining : Stage::kRelaying);
}

}  // namespace skiff::network
