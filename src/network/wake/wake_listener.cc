#include "network/wake/wake_listener.h"

#include <netinet/tcp.h>

#include <array>
#include <cerrno>
#include <utility>

#include "base/status.h"
#include "network/proxy/ruleset.h"

namespace skiff::network {
namespace {

constexpr int kDatagramsPerTurn = 256;

// Returns a UDP socket that is bound to an address of another host (ip(7), IP_TRANSPARENT).
absl::Status BindAsClient(const FlowTuple& flow, UniqueFd* out) {
  const bool v6 = flow.source.is_v6();
  out->Reset(
      socket(SocketFamily(flow.source.family()), SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  sockaddr_storage name{};
  const socklen_t size = flow.source.ToSocketAddress(flow.source_port, &name);
  if (!out->valid() ||
      setsockopt(out->get(), v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_TRANSPARENT : IP_TRANSPARENT,
                 &on, sizeof on) != 0 ||
      bind(out->get(), reinterpret_cast<sockaddr*>(&name), size) != 0) {
    return ErrnoStatus(errno, "bind to the address of a datagram's sender");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<WakeListener>> WakeListener::Open(const NodeNamespace* node,
                                                                 const NodeLayout* layout,
                                                                 NetlinkSocket* netfilter,
                                                                 UvExecutor* loop,
                                                                 Callback arrived) {
  std::unique_ptr<WakeListener> out(new WakeListener(node, layout, netfilter, std::move(arrived)));
  WakeListener* const self = out.get();
  const NetworkNamespace& inside = node->inside();
  SKIFF_ASSIGN_OR_RETURN(UniqueFd tcp, inside.Bind(SOCK_STREAM, layout->router(), kWakePort));
  SKIFF_ASSIGN_OR_RETURN(UniqueFd udp, inside.Bind(SOCK_DGRAM, layout->router(), kWakePort));
  SKIFF_ASSIGN_OR_RETURN(out->tcp_,
                         Acceptor::Open(std::move(tcp), loop, [self](UniqueFd socket, const Ip&) {
                           self->OnConnection(std::move(socket));
                         }));
  SKIFF_ASSIGN_OR_RETURN(
      out->udp_, WatchedSocket::Open(std::move(udp), loop, [self] { self->ReadDatagrams(); }));
  out->tcp_->Start();
  out->udp_->Watch(/*readable=*/true, /*writable=*/false);
  return out;
}

absl::StatusOr<TrackedFlow> WakeListener::FlowFrom(uint8_t protocol,
                                                   const sockaddr_storage& peer) const {
  const Endpoint client = Endpoint::Of(peer);
  return FindFlow(netfilter_,
                  {protocol, layout_->router(), kWakePort, client.address, client.port});
}

void WakeListener::OnConnection(UniqueFd socket) {
  ResetOnClose(socket.get());  // Until the relay ends it in order.
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  if (getpeername(socket.get(), reinterpret_cast<sockaddr*>(&peer), &size) != 0) return;
  const absl::StatusOr<TrackedFlow> flow = FlowFrom(IPPROTO_TCP, peer);
  if (flow.ok()) arrived_(flow->original, std::move(socket), "");
}

void WakeListener::ReadDatagrams() {
  std::array<char, 65536> buffer;
  for (int i = 0; i < kDatagramsPerTurn; ++i) {
    sockaddr_storage peer{};
    socklen_t peer_size = sizeof peer;
    const ssize_t size = recvfrom(udp_->fd(), buffer.data(), buffer.size(), 0,
                                  reinterpret_cast<sockaddr*>(&peer), &peer_size);
    if (size < 0) return;
    const absl::StatusOr<TrackedFlow> flow = FlowFrom(IPPROTO_UDP, peer);
    if (flow.ok()) arrived_(flow->original, UniqueFd(), std::string(buffer.data(), size));
  }
}

// The same as the postrouting chain in proxy/ruleset.cc.
Ip WakeListener::SourceFor(const Ip& client, const Ip& backend) const {
  const auto is_local_pod = [this](const Ip& address) {
    return address > layout_->host_address() && address < layout_->returning_address();
  };
  return client != backend && (is_local_pod(client) || is_local_pod(backend)) ? client
                                                                              : layout_->router();
}

absl::StatusOr<UniqueFd> WakeListener::Connect(const FlowTuple& flow,
                                               const Backend& backend) const {
  SKIFF_ASSIGN_OR_RETURN(UniqueFd socket, node_->inside().Bind(SOCK_STREAM, layout_->router(), 0));
  sockaddr_storage name{};
  socklen_t size = sizeof name;
  if (getsockname(socket.get(), reinterpret_cast<sockaddr*>(&name), &size) != 0) {
    return ErrnoStatus(errno, "read a socket's address");
  }
  const FlowTuple own{IPPROTO_TCP, layout_->router(), Endpoint::Of(name).port, backend.address,
                      backend.port};
  FlowTuple translated = own;
  translated.source = SourceFor(flow.source, backend.address);
  SKIFF_RETURN_IF_ERROR(CreateTranslatedFlow(netfilter_, own, translated, /*mark=*/0));
  const int on = 1;
  setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  size = backend.address.ToSocketAddress(backend.port, &name);
  if (connect(socket.get(), reinterpret_cast<sockaddr*>(&name), size) != 0 &&
      errno != EINPROGRESS) {
    return ErrnoStatus(errno, "connect to an endpoint");
  }
  return socket;
}

absl::Status WakeListener::Send(const FlowTuple& flow, const Backend& backend,
                                absl::string_view payload) const {
  // If a later datagram has already found an endpoint, this one follows it.
  const absl::StatusOr<TrackedFlow> known = FindFlow(netfilter_, flow);
  if (known.ok() && known->reply.source == layout_->router()) {
    SKIFF_RETURN_IF_ERROR(DeleteFlow(netfilter_, flow));
  }
  const FlowTuple translated{IPPROTO_UDP, SourceFor(flow.source, backend.address), 0,
                             backend.address, backend.port};
  SKIFF_RETURN_IF_ERROR(
      IgnoreExisting(CreateTranslatedFlow(netfilter_, flow, translated, kCountedMark)));
  UniqueFd socket;
  SKIFF_RETURN_IF_ERROR(node_->inside().Run([&] { return BindAsClient(flow, &socket); }));
  sockaddr_storage name{};
  const socklen_t size = flow.destination.ToSocketAddress(flow.destination_port, &name);
  if (sendto(socket.get(), payload.data(), payload.size(), 0, reinterpret_cast<sockaddr*>(&name),
             size) < 0) {
    return ErrnoStatus(errno, "send a held datagram");
  }
  return absl::OkStatus();
}

}  // namespace skiff::network
