// Links, addresses, routes, routing rules and neighbours of one network namespace (rtnetlink(7)).
// Every Set call creates or replaces; every Delete call is OK if the object is missing.
//
// Threads: an Rtnetlink belongs to one thread at a time.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ip_address.h"
#include "network/kernel/namespace.h"

namespace skiff::network {

using MacAddress = std::array<uint8_t, 6>;

// A locally administered address that contains the IPv4 address, or a hash of the IPv6 address, and
// so survives every restart.
MacAddress MacFor(const Ip& address);

struct Link {
  int index = 0;
  std::string name;
  std::string kind;  // "veth", "vxlan"; empty for hardware.
  int mtu = 0;
  bool up = false;
  Ip vxlan_source = {};
};

struct LinkAddress {
  int link = 0;
  Ip address;
  // False for an IPv6 address that is link-local, temporary, deprecated or a duplicate.
  bool stable = true;
};

struct Route {
  IpPrefix destination;
  int link = 0;     // 0: the destination is unreachable.
  Ip gateway = {};  // Taken to be on the link. Unspecified: the destination itself is.
  Ip source = {};   // The preferred source address, if specified.
  uint32_t metric = 0;
  uint32_t table = 0;  // 0: the main table.
};

struct VethEnd {
  std::string name;
  MacAddress mac{};
};

struct VxlanSpec {
  std::string name;
  MacAddress mac{};
  uint32_t vni = 0;
  uint16_t port = 0;
  Ip source;  // Of outer packets, which have its family. Unspecified: chosen by the route.
  int mtu = 0;
};

// An entry of a VXLAN device's forwarding database: frames for `mac` go to that endpoint.
struct VxlanPeer {
  MacAddress mac{};
  Ip address;
  uint32_t vni = 0;
  auto operator<=>(const VxlanPeer&) const = default;
};

class Rtnetlink {
 public:
  // In the calling thread's namespace. Reading needs no privileges.
  static absl::StatusOr<Rtnetlink> Open();
  static absl::StatusOr<Rtnetlink> Open(const NetworkNamespace& space);

  // kNotFound: there is no such link.
  absl::StatusOr<Link> GetLink(const std::string& name);
  absl::StatusOr<std::vector<Link>> Links();
  // Creates a pair whose ends are both down. kAlreadyExists: one of the names is taken.
  absl::Status AddVeth(const VethEnd& here, const VethEnd& peer, const NetworkNamespace& peer_space,
                       int mtu);
  // Creates the device in `target`, without learning. Its UDP socket stays in this namespace.
  absl::Status AddVxlan(const VxlanSpec& spec, const NetworkNamespace& target);
  // Brings the link up, with that MTU unless it is 0.
  absl::Status SetUp(int link, int mtu = 0);
  absl::Status DeleteLink(const std::string& name);

  // Gives the link `address` alone, or with its /64 if it is link-local. An IPv6 address is
  // usable at once, without duplicate address detection.
  absl::Status SetAddress(int link, const Ip& address);
  absl::StatusOr<std::vector<LinkAddress>> Addresses(IpFamily family = IpFamily::kIpv4);

  absl::Status SetRoute(const Route& route);
  absl::Status DeleteRoute(const Route& route);
  // The routes of the main table.
  absl::StatusOr<std::vector<Route>> Routes(IpFamily family = IpFamily::kIpv4);
  // Packets with that mark look up the routing table with the same number first.
  absl::Status SetMarkRule(uint32_t mark, IpFamily family);
  absl::Status DeleteMarkRule(uint32_t mark, IpFamily family);

  // A permanent ARP or neighbour discovery entry.
  absl::Status SetNeighbour(int link, const Ip& address, const MacAddress& mac);
  absl::Status DeleteNeighbour(int link, const Ip& address);
  absl::Status SetVxlanPeer(int link, const VxlanPeer& peer);
  absl::Status DeleteVxlanPeer(int link, const MacAddress& mac);

  uint32_t port() const { return socket_.port(); }

 private:
  explicit Rtnetlink(NetlinkSocket socket) : socket_(std::move(socket)) {}

  NetlinkSocket socket_;
};

// The link that a link, address, route or neighbour notification is about.
int LinkOfNotification(const NetlinkReply& notification);

}  // namespace skiff::network
