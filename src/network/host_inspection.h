// What the host's network looks like before Skiff changes it, and what in it is in Skiff's way.
//
// Threads: any. Calls block on the kernel briefly and change nothing.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "network/kernel/rtnetlink.h"

namespace skiff::network {

class HostNetwork {
 public:
  // Without `with_ipv6`, the host appears to have no IPv6 addresses and routes. That saves listing
  // a routing table that may be large.
  static absl::StatusOr<HostNetwork> Read(Rtnetlink* routing, bool with_ipv6);
  // The same for the calling thread's namespace.
  static absl::StatusOr<HostNetwork> Read(bool with_ipv6);

  // The link that has that address. kInvalidArgument: none has.
  absl::StatusOr<Link> LinkWith(const Ip& address) const;
  bool HasAddressIn(const IpPrefix& range) const;
  // Describes a route or a name server of the host, other than Skiff's own, that lies in `range` or
  // covers it. Empty if there is none. Default routes do not count.
  std::string ForeignUseOf(const IpPrefix& range) const;
  // Returns the host addresses of the Skiff nodes to which a route to `range` leads, except for the
  // node with the link `own_link`.
  std::set<Ip> OtherNodesRouting(const IpPrefix& range, const std::string& own_link) const;
  // Returns the link of the family's default route with the lowest metric, if there is one.
  std::optional<Link> DefaultLink(IpFamily family = IpFamily::kIpv4) const;
  // Returns the MTU for pods: that of the link with the address `underlay` less the overlay's
  // headers, or, without an underlay, that of the family's default link up to 1500. Returns nothing
  // if there is no such link.
  std::optional<int> PodMtu(const Ip& underlay, IpFamily family) const;
  // Returns an address of the link that has `beside`, or else of the link with the default route,
  // or else any that is neither Skiff's nor loopback. Unspecified if the family has none.
  Ip MainAddress(IpFamily family = IpFamily::kIpv4, const Ip& beside = {}) const;

 private:
  std::string NameOf(int link) const;

  std::vector<Link> links_;
  std::vector<LinkAddress> addresses_;
  std::vector<Route> routes_;
};

struct NetworkFinding {
  std::string name;
  bool ok = false;
  std::string detail;
  std::string remedy;  // Empty if ok.
};

// Finds firewall chains that drop traffic by default, and names the rules that let Skiff's pass.
std::vector<NetworkFinding> CheckFirewall(IpFamily family = IpFamily::kIpv4);
// Tries nftables NAT and VXLAN in a scratch namespace, and checks the firewall. Needs root.
std::vector<NetworkFinding> CheckHostNetwork();

}  // namespace skiff::network
