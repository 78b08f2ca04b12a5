#include "network/ingress/proxy_connection.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "network/ingress/proxy_loop.h"

namespace skiff::network::ingress {
namespace {

constexpr uint64_t kLingerMs = 5'000;
// Many clients read the response only after they have sent the whole request.
constexpr uint64_t kLingerWhileSendingMs = 30'000;

}  // namespace

struct ProxyConnection::Connecting {
  uv_poll_t poll;
  UniqueFd socket;
  ProxyConnection* connection;
};

void ProxyConnection::Serve(std::shared_ptr<http::Socket> socket, absl::string_view input) {
  socket_ = std::move(socket);
  to_client_ = true;
  address_ = socket_->client_address();
  peer_ = {ParseClientIp(address_).value_or(0), address_, socket_->tls() != nullptr};
  SetDeadline(kRequestHeadMs);
  Establish();
  if (peer_.ip == 0) return Close();  // It has disconnected, and cannot be matched against ranges.
  if (!input.empty()) OnInput(input);
}

void ProxyConnection::Connect(const Destination& destination, uint32_t timeout_ms) {
  destination_ = destination;
  connect_deadline_ms_ = loop_->now_ms() + timeout_ms;
  auto connecting = std::make_unique<Connecting>();
  connecting->connection = this;
  sockaddr_storage address;
  const Endpoint& endpoint = destination.endpoint;
  const socklen_t size = endpoint.ip().ToSocketAddress(endpoint.port, &address);
  connecting->socket =
      UniqueFd(socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int fd = connecting->socket.get();
  if (fd < 0 ||
      (connect(fd, reinterpret_cast<sockaddr*>(&address), size) != 0 && errno != EINPROGRESS) ||
      uv_poll_init(loop_->executor()->uv_loop(), &connecting->poll, fd) != 0) {
    return Schedule();  // Service closes it, after the caller has opened its stream.
  }
  connecting_ = connecting.release();
  connecting_->poll.data = connecting_;
  uv_poll_start(&connecting_->poll, UV_WRITABLE, [](uv_poll_t* poll, int status, int) {
    ProxyConnection* const connection = static_cast<Connecting*>(poll->data)->connection;
    status < 0 ? connection->Close() : connection->OnConnected();
  });
}

UniqueFd ProxyConnection::StopConnecting() {
  Connecting* const connecting = std::exchange(connecting_, nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&connecting->poll),
           [](uv_handle_t* closed) { delete static_cast<Connecting*>(closed->data); });
  return std::move(connecting->socket);
}

void ProxyConnection::OnConnected() {
  socket_ = loop_->MakeEndpointSocket(StopConnecting(), destination_.protocol);
  socket_->Begin(
      absl::Hours(1), [this] { Establish(); }, [self = shared_from_this()] { self->OnClosed(); });
}

void ProxyConnection::Establish() {
  established_ = true;
  socket_->Use(shared_from_this());
  if (!to_client_) socket_->SetServed(true);
  wants_input_ ? socket_->ReadOn() : socket_->ReadStop();
  Schedule();
}

void ProxyConnection::Schedule() {
  if (!std::exchange(scheduled_, true) && !gone_) loop_->Schedule(this);
}

void ProxyConnection::Service() {
  scheduled_ = false;
  if (socket_ == nullptr && connecting_ == nullptr) return OnClosed();
  if (closing_ || !established_) return;
  if (!draining_) Work();
  Flush();
  if (closing_) return;
  if (end_wanted_ && !std::exchange(output_ended_, true)) socket_->End();
  if (!draining_) return;
  if (input_ended_ && backlog() == 0) return Close();
  SetDeadline(backlog() == 0 ? kLingerMs : kClientStallMs);
}

void ProxyConnection::Flush() {
  if (output_.empty() || !established_ || closing_) return;
  const bool was_congested = backlog() > kCongestedBytes / 2;
  std::string output = std::exchange(output_, {});
  if (!output_ended_) socket_->Write(std::move(output));
  // The socket reports only writes that the kernel did not take at once.
  if (was_congested) Schedule();
}

void ProxyConnection::SetReading(bool reading) {
  if (std::exchange(wants_input_, reading) == reading) return;
  if (!established_ || closing_ || input_ended_) return;
  reading ? socket_->ReadOn() : socket_->ReadStop();
}

void ProxyConnection::SetDeadline(uint64_t from_now_ms) {
  deadline_ms_ = from_now_ms == 0 ? 0 : loop_->now_ms() + from_now_ms;
}

void ProxyConnection::CheckDeadline(uint64_t now_ms) {
  if (closing_) return;
  if (!established_ && now_ms >= connect_deadline_ms_) return Close();
  if (deadline_ms_ != 0 && now_ms >= deadline_ms_) draining_ ? Close() : OnDeadline();
}

void ProxyConnection::ReportHeld(size_t bytes) {
  if (established_ && !closing_) socket_->SetHeld(bytes);
}

void ProxyConnection::ReportBusy(bool busy) {
  if (established_ && !closing_) socket_->SetServed(busy);
}

void ProxyConnection::EndOutput() {
  end_wanted_ = true;
  Schedule();
}

void ProxyConnection::CloseAfterOutput() {
  draining_ = true;
  linger_end_ms_ = loop_->now_ms() + kLingerWhileSendingMs;
  ReportBusy(false);
  SetReading(true);
  EndOutput();
}

void ProxyConnection::Close() {
  if (std::exchange(closing_, true)) return;
  if (connecting_ != nullptr) StopConnecting();
  socket_ != nullptr ? socket_->Close() : Schedule();
}

std::shared_ptr<http::Socket> ProxyConnection::Detach() {
  std::shared_ptr<http::Socket> socket = std::exchange(socket_, nullptr);
  Close();
  return socket;
}

void ProxyConnection::OnBytes(absl::string_view bytes) {
  if (draining_ && loop_->now_ms() < linger_end_ms_) Schedule();  // Service renews the deadline.
  // After its end, a TLS socket passes on what it can no longer decrypt.
  if (closing() || (output_ended_ && socket_->tls() != nullptr)) return;
  OnInput(bytes);
}

void ProxyConnection::OnInputEnd() {
  input_ended_ = true;
  draining_ ? Schedule() : OnEndOfInput();
}

void ProxyConnection::OnWritten() { Schedule(); }

void ProxyConnection::OnClosed() {
  if (std::exchange(gone_, true)) return;
  closing_ = true;
  OnGone(established_ ? Failure::kClosed : Failure::kNotConnected);
  loop_->Remove(this);
}

}  // namespace skiff::network::ingress
