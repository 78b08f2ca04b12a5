#include "network/dns/listener.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "base/status.h"

namespace skiff::network::dns {
namespace {

constexpr int kBatchDatagrams = 64;
constexpr size_t kLongestUdpQuery = 1232;
constexpr int kReceiveBufferBytes = 1 << 20;
constexpr absl::Duration kTcpIdleTimeout = absl::Seconds(10);
constexpr absl::Duration kAcceptRetryDelay = absl::Milliseconds(100);

}  // namespace

// The two ends of a UDP query. The response must come from the address that the query went to, or
// conntrack does not translate it back; IP_PKTINFO or IPV6_PKTINFO carries that address.
struct UdpPeer {
  sockaddr_in6 address;  // Or a sockaddr_in.
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(in6_pktinfo))];
  size_t control_size = sizeof control;

  msghdr Header(iovec* data) {
    msghdr header{};
    header.msg_name = &address;
    header.msg_namelen = sizeof address;
    header.msg_iov = data;
    header.msg_iovlen = 1;
    header.msg_control = control;
    header.msg_controllen = control_size;
    return header;
  }

  // Turns the received packet information into that of the response, which is routed normally.
  void PrepareResponse(const msghdr& received) {
    control_size = received.msg_controllen;
    const size_t offset = address.sin6_family == AF_INET6 ? offsetof(in6_pktinfo, ipi6_ifindex)
                                                          : offsetof(in_pktinfo, ipi_ifindex);
    std::memset(control + CMSG_LEN(0) + offset, 0, sizeof(int));
  }
};

struct Listener::Batch {
  struct Slot {
    UdpPeer peer;
    char query[kLongestUdpQuery];
    std::string response;
    iovec data;
  };
  Slot slots[kBatchDatagrams];
  mmsghdr received[kBatchDatagrams];
  mmsghdr responses[kBatchDatagrams];
};

Listener::Listener(Resolver* resolver, UvExecutor* loop) : resolver_(resolver), loop_(loop) {}

absl::StatusOr<std::unique_ptr<Listener>> Listener::Open(UniqueFd udp, UniqueFd tcp,
                                                         Resolver* resolver, UvExecutor* loop) {
  const int on = 1;
  int family = AF_INET;
  socklen_t size = sizeof family;
  getsockopt(udp.get(), SOL_SOCKET, SO_DOMAIN, &family, &size);
  if ((family == AF_INET6 ? setsockopt(udp.get(), IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on)
                          : setsockopt(udp.get(), IPPROTO_IP, IP_PKTINFO, &on, sizeof on)) != 0) {
    return ErrnoStatus(errno, "serve DNS over UDP");
  }
  // These two only improve performance. Accepted sockets inherit TCP_NODELAY.
  setsockopt(udp.get(), SOL_SOCKET, SO_RCVBUFFORCE, &kReceiveBufferBytes, sizeof(int));
  setsockopt(tcp.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (listen(tcp.get(), SOMAXCONN) != 0) return ErrnoStatus(errno, "serve DNS over TCP");
  std::unique_ptr<Listener> listener(new Listener(resolver, loop));
  Listener* self = listener.get();
  SKIFF_ASSIGN_OR_RETURN(
      self->udp_, WatchedSocket::Open(std::move(udp), loop, [self] { self->OnDatagrams(); }));
  SKIFF_ASSIGN_OR_RETURN(
      self->tcp_, WatchedSocket::Open(std::move(tcp), loop, [self] { self->OnConnection(); }));
  return listener;
}

Listener::~Listener() {
  loop_->Cancel(accept_timer_);
  for (const auto& [id, connection] : connections_) loop_->Cancel(connection.idle_timer);
}

void Listener::Start() {
  udp_->Watch(/*readable=*/true, /*writable=*/false);
  tcp_->Watch(/*readable=*/true, /*writable=*/false);
}

void Listener::OnDatagrams() {
  if (batch_ == nullptr) batch_ = std::make_unique<Batch>();
  for (int i = 0; i < kBatchDatagrams; ++i) {
    Batch::Slot& slot = batch_->slots[i];
    slot.data = {slot.query, sizeof slot.query};
    slot.peer.control_size = sizeof slot.peer.control;
    batch_->received[i].msg_hdr = slot.peer.Header(&slot.data);
  }
  const int received = recvmmsg(udp_->fd(), batch_->received, kBatchDatagrams, 0, nullptr);
  int ready = 0;
  for (int i = 0; i < received; ++i) {
    Batch::Slot& slot = batch_->slots[i];
    const absl::string_view query(slot.query, batch_->received[i].msg_len);
    slot.peer.PrepareResponse(batch_->received[i].msg_hdr);
    if (resolver_->AnswerRepeated(query, &slot.response)) {
      slot.data = {slot.response.data(), slot.response.size()};
      batch_->responses[ready++].msg_hdr = slot.peer.Header(&slot.data);
      continue;
    }
    resolver_->Answer(query, Transport::kUdp,
                      [this, peer = slot.peer](std::string response) mutable {
                        if (response.empty()) return;
                        iovec data = {response.data(), response.size()};
                        const msghdr header = peer.Header(&data);
                        sendmsg(udp_->fd(), &header, 0);
                      });
  }
  // A response that cannot be sent is dropped; the client repeats its query.
  for (int next = 0; next < ready;) {
    const int sent = sendmmsg(udp_->fd(), batch_->responses + next, ready - next, 0);
    next += sent > 0 ? sent : 1;
  }
}

void Listener::OnConnection() {
  UniqueFd fd(accept4(tcp_->fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!fd.valid()) {
    if (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED) return;
    // The process is out of descriptors or memory. Without a pause the loop would spin.
    tcp_->Watch(/*readable=*/false, /*writable=*/false);
    accept_timer_ = loop_->PostAfter(kAcceptRetryDelay, [this] { Start(); });
    return;
  }
  if (connections_.size() >= MostSockets()) Disconnect(connections_.begin()->first);
  const uint64_t id = next_connection_++;
  auto stream = MessageStream::Open(std::move(fd), loop_,
                                    {[this, id](absl::string_view query) { OnTcpQuery(id, query); },
                                     [this, id] { Disconnect(id); }});
  if (!stream.ok()) return;
  connections_[id].stream = *std::move(stream);
  RestartIdleTimer(id);
}

void Listener::OnTcpQuery(uint64_t id, absl::string_view query) {
  RestartIdleTimer(id);
  resolver_->Answer(query, Transport::kTcp, [this, id](const std::string& response) {
    const auto connection = connections_.find(id);
    if (connection != connections_.end()) connection->second.stream->Send(response);
  });
}

void Listener::RestartIdleTimer(uint64_t id) {
  Executor::TimerId& timer = connections_.at(id).idle_timer;
  loop_->Cancel(timer);
  timer = loop_->PostAfter(kTcpIdleTimeout, [this, id] { Disconnect(id); });
}

void Listener::Disconnect(uint64_t id) {
  loop_->Cancel(connections_.at(id).idle_timer);
  connections_.erase(id);
}

}  // namespace skiff::network::dns
