#include "network/balancer/arp_socket.h"

#include <net/ethernet.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <sys/socket.h>

#include <algorithm>
#include <bit>

#include "base/status.h"

namespace skiff::network {
namespace {

// Ethernet and IPv4, with their address lengths, and the high byte of the operation.
constexpr std::array<uint8_t, 7> kArpPrefix = {0, 1, 8, 0, 6, 4, 0};
constexpr uint8_t kArpRequest = 1;
constexpr uint8_t kArpReply = 2;
// Other work on the loop goes on during a flood.
constexpr int kArpPacketsPerTurn = 64;

struct ArpWire {
  std::array<uint8_t, 7> prefix;
  uint8_t operation;
  MacAddress sender_mac;
  std::array<uint8_t, 4> sender;
  MacAddress target_mac;
  std::array<uint8_t, 4> target;
};
static_assert(sizeof(ArpWire) == 28);

std::array<uint8_t, 4> ArpAddress(uint32_t address) {
  return std::bit_cast<std::array<uint8_t, 4>>(htonl(address));
}

sockaddr_ll ArpLinkAddress(int link) {
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_protocol = htons(ETH_P_ARP);
  address.sll_ifindex = link;
  return address;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ArpSocket>> ArpSocket::Open(
    const NetworkNamespace& host, int link, UvExecutor* loop,
    std::function<void(const ArpPacket&)> received) {
  UniqueFd fd;
  SKIFF_RETURN_IF_ERROR(host.Run([&] {
    fd = UniqueFd(socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    return fd.valid() ? absl::OkStatus() : ErrnoStatus(errno, "open a packet socket");
  }));
  sockaddr_ll address = ArpLinkAddress(link);
  socklen_t size = sizeof address;
  if (bind(fd.get(), reinterpret_cast<sockaddr*>(&address), size) != 0 ||
      getsockname(fd.get(), reinterpret_cast<sockaddr*>(&address), &size) != 0) {
    return ErrnoStatus(errno, "bind a packet socket");
  }
  if (address.sll_halen != ETH_ALEN) {
    return absl::FailedPreconditionError("the link has no Ethernet address");
  }
  std::unique_ptr<ArpSocket> out(new ArpSocket(link, std::move(received)));
  std::copy_n(address.sll_addr, ETH_ALEN, out->mac_.begin());
  SKIFF_ASSIGN_OR_RETURN(out->socket_, WatchedSocket::Open(std::move(fd), loop, [self = out.get()] {
                           self->Receive();
                         }));
  out->socket_->Watch(/*readable=*/true, /*writable=*/false);
  return out;
}

bool ArpSocket::Send(const ArpPacket& packet) {
  const ArpWire wire{kArpPrefix,
                     packet.reply ? kArpReply : kArpRequest,
                     mac_,
                     ArpAddress(packet.sender),
                     packet.target_mac,
                     ArpAddress(packet.target)};
  sockaddr_ll address = ArpLinkAddress(link_);
  address.sll_halen = ETH_ALEN;
  std::fill_n(address.sll_addr, ETH_ALEN, 0xff);
  if (packet.reply) std::copy_n(packet.target_mac.begin(), ETH_ALEN, address.sll_addr);
  return sendto(socket_->fd(), &wire, sizeof wire, 0, reinterpret_cast<sockaddr*>(&address),
                sizeof address) >= 0 ||
         errno == EAGAIN || errno == ENOBUFS;
}

void ArpSocket::Receive() {
  for (int i = 0; i < kArpPacketsPerTurn; ++i) {
    ArpWire wire{};
    sockaddr_ll from{};
    socklen_t size = sizeof from;
    const ssize_t got =
        recvfrom(socket_->fd(), &wire, sizeof wire, 0, reinterpret_cast<sockaddr*>(&from), &size);
    if (got < 0) break;
    if (got != sizeof wire || from.sll_pkttype == PACKET_OTHERHOST || wire.prefix != kArpPrefix) {
      continue;
    }
    received_({wire.operation != kArpRequest, wire.sender_mac,
               ntohl(std::bit_cast<uint32_t>(wire.sender)), wire.target_mac,
               ntohl(std::bit_cast<uint32_t>(wire.target))});
  }
  // A link that goes down shows as an error, on which libuv stops watching.
  socket_->Watch(/*readable=*/true, /*writable=*/false);
}

}  // namespace skiff::network
