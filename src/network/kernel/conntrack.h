// Deletes connection tracking entries over ctnetlink.
//
// Threads: the socket's.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "base/ip_address.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

struct UdpFlow {
  // Where the client sends.
  Ip address;
  uint16_t port = 0;
  // Where its packets go after DNAT; the same without DNAT.
  Ip target_address;
  uint16_t target_port = 0;

  bool translated() const { return address != target_address || port != target_port; }
};

// Deletes the family's UDP entries of the socket's namespace for which `stale` holds, so that their
// next packet meets the NAT rules again. `socket` is of the family NETLINK_NETFILTER.
absl::Status DeleteUdpFlows(NetlinkSocket* socket, IpFamily family,
                            absl::FunctionRef<bool(const UdpFlow&)> stale);

// Deletes the entries of every protocol that have `address` at one end.
absl::Status DeleteFlowsOfAddress(NetlinkSocket* socket, const Ip& address);

// The same for each address of the family that is `chosen`. Every call reads the kernel's whole
// table, which takes about 10 ms even if it is empty.
absl::Status DeleteFlowsOfAddresses(NetlinkSocket* socket, IpFamily family,
                                    absl::FunctionRef<bool(const Ip&)> chosen);

// A connection as the host at one of its ends sees it.
struct Flow {
  uint8_t protocol = 0;
  bool outbound = false;  // That host has opened it.
  uint16_t own_port = 0;  // The ports are 0 for a protocol without any.
  Ip peer;
  uint16_t peer_port = 0;
  // Where outbound packets go after DNAT; the peer without DNAT.
  Ip target;
  uint16_t target_port = 0;
};

// Deletes the entries that have `address` at one end and for which `stale` holds.
absl::Status DeleteFlowsOfAddress(NetlinkSocket* socket, const Ip& address,
                                  absl::FunctionRef<bool(const Flow&)> stale);

}  // namespace skiff::network
