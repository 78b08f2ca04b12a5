// Decides which addresses are public.
//
// Threads: any; plain values.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "api/egress.h"
#include "base/ip_address.h"

namespace skiff::network::egress {

// The ranges that are public in no cluster: private, shared, loopback, link-local, multicast and
// reserved ones, and those of IPv6 that embed an IPv4 address.
std::vector<IpPrefix> NonPublicRanges(IpFamily family);

struct PublicAddresses {
  std::vector<IpPrefix> cluster_ranges = {};  // Of pods and Services.
  std::set<Ip> cluster_addresses = {};        // Of nodes, and the external ones of Services.

  bool Contains(const Ip& address) const;
  // Whether the kernel forwards a pod's packets to that address. `port` is 0 unless the protocol is
  // TCP or UDP. EgressTable has the same logic as nftables rules.
  bool Forwards(const api::EgressRules& rules, const Ip& address, uint16_t port) const;
};

}  // namespace skiff::network::egress
