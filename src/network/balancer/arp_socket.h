// Sends and receives ARP packets (RFC 826) on one Ethernet link of the host.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>

#include "base/watched_socket.h"
#include "network/kernel/rtnetlink.h"

namespace skiff::network {

struct ArpPacket {
  bool reply = false;
  MacAddress sender_mac{};
  uint32_t sender = 0;
  MacAddress target_mac{};
  uint32_t target = 0;
};

class ArpSocket {
 public:
  // `received` must not destroy the socket. kFailedPrecondition: the link has no Ethernet address.
  static absl::StatusOr<std::unique_ptr<ArpSocket>> Open(
      const NetworkNamespace& host, int link, UvExecutor* loop,
      std::function<void(const ArpPacket&)> received);

  // Fills in the sender's MAC. A reply goes to its target, and a request to the whole link. Returns
  // false if the link is down or gone.
  bool Send(const ArpPacket& packet);
  // Delivers the packets that are waiting, as the loop would later.
  void Receive();

 private:
  ArpSocket(int link, std::function<void(const ArpPacket&)> received)
      : link_(link), received_(std::move(received)) {}

  const int link_;
  const std::function<void(const ArpPacket&)> received_;
  MacAddress mac_{};
  std::unique_ptr<WatchedSocket> socket_;
};

}  // namespace skiff::network
