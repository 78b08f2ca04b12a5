// What the host's network looks like before Skiff changes it, and what in it is in Skiff's way.
//
// Threads: any. Calls block on the kernel briefly and change nothing.
#pragma once

#include <string>
#include <vector>

#include "network/kernel/rtnetlink.h"

namespace skiff::network {

class HostNetwork {
 public:
  static absl::StatusOr<HostNetwork> Read(Rtnetlink* routing);
  // The same for the calling thread's namespace.
  static absl::StatusOr<HostNetwork> Read();

  // The link that has that address. kInvalidArgument: none has.
  absl::StatusOr<Link> LinkWith(uint32_t address) const;
  bool HasAddressIn(const Subnet& range) const;
  // Describes a route or a name server of the host, other than Skiff's own, that lies in `range` or
  // covers it. Empty if there is none. Default routes do not count.
  std::string ForeignUseOf(const Subnet& range) const;
  // Whether a route to `range` leads to another Skiff node than the one with the link `own_link`.
  bool RoutedToOtherCluster(const Subnet& range, const std::string& own_link) const;
  // The address of the link with the default route, or else any that is neither Skiff's nor
  // loopback. 0 if there is none.
  uint32_t MainAddress() const;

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
std::vector<NetworkFinding> CheckFirewall();
// Tries nftables NAT and VXLAN in a scratch namespace, and checks the firewall. Needs root.
std::vector<NetworkFinding> CheckHostNetwork();

}  // namespace skiff::network
