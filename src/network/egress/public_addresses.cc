#include "network/egress/public_addresses.h"

#include "absl/algorithm/container.h"

namespace skiff::network::egress {

// RFC 6890. The documentation ranges count as public. 168.63.129.16 is Azure's host agent.
std::vector<IpPrefix> NonPublicRanges(IpFamily family) {
  static const auto& ipv4 = *new std::vector<IpPrefix>(*IpPrefix::ParseList(
      "0.0.0.0/8,10.0.0.0/8,100.64.0.0/10,127.0.0.0/8,168.63.129.16/32,169.254.0.0/16,"
      "172.16.0.0/12,192.0.0.0/24,192.168.0.0/16,198.18.0.0/15,224.0.0.0/3"));
  // All but 2000::/3, and in it Teredo and 6to4.
  static const auto& ipv6 = *new std::vector<IpPrefix>(
      *IpPrefix::ParseList("::/3,4000::/2,8000::/1,2001::/32,2002::/16"));
  return family == IpFamily::kIpv4 ? ipv4 : ipv6;
}

bool PublicAddresses::Contains(const Ip& address) const {
  const auto has = [&address](const IpPrefix& range) { return range.Contains(address); };
  return absl::c_none_of(NonPublicRanges(address.family()), has) &&
         absl::c_none_of(cluster_ranges, has) && !cluster_addresses.contains(address);
}

bool PublicAddresses::Forwards(const api::EgressRules& rules, const Ip& address,
                               uint16_t port) const {
  using enum api::EgressRules::Mode;
  return rules.mode == kAll || (rules.mode == kPublic && Contains(address)) ||
         rules.ListsAddress(address, port);
}

}  // namespace skiff::network::egress
