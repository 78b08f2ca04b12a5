// Reads and creates single connection tracking entries over ctnetlink.
//
// Threads: the socket's, which is of the family NETLINK_NETFILTER.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "base/ip_address.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

// The addresses of the packets of one direction.
struct FlowTuple {
  uint8_t protocol = 0;
  Ip source;
  uint16_t source_port = 0;
  Ip destination;
  uint16_t destination_port = 0;
};

struct TrackedFlow {
  FlowTuple original;
  FlowTuple reply;  // Its source is where the packets go after DNAT.
  uint32_t id = 0;
  uint32_t timeout_seconds = 0;  // What is left. Each packet renews it.
  bool tcp_open = false;         // The server has answered, and a side may still send.
};

// Returns the entry that has `tuple` in either direction. kNotFound: there is none.
absl::StatusOr<TrackedFlow> FindFlow(NetlinkSocket* socket, const FlowTuple& tuple);
// OK if there is none.
absl::Status DeleteFlow(NetlinkSocket* socket, const FlowTuple& tuple);
// Returns the entries whose mark has the bits of `mark`. The kernel walks its whole table.
absl::StatusOr<std::vector<TrackedFlow>> ListMarkedFlows(NetlinkSocket* socket, IpFamily family,
                                                         uint32_t mark);
// Creates an entry that gives the packets of `original` the source address and the destination of
// `translated`, whatever the NAT rules say. The kernel chooses the source port, and keeps the
// original one if it can. kAlreadyExists: `original` has an entry.
absl::Status CreateTranslatedFlow(NetlinkSocket* socket, const FlowTuple& original,
                                  const FlowTuple& translated, uint32_t mark);

}  // namespace skiff::network
