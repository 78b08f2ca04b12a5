// Links, addresses, routes, routing rules and neighbours of one network namespace (rtnetlink(7)).
// Every Set call creates or replaces; every Delete call is OK if the object is missing.
//
// Threads: an Rtnetlink belongs to one thread at a time.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ipv4.h"
#include "network/kernel/namespace.h"

namespace skiff::network {

using MacAddress = std::array<uint8_t, 6>;

// A locally administered address that contains the IPv4 address, and so survives every restart.
MacAddress MacFor(uint32_t address);

struct Link {
  int index = 0;
  std::string name;
  std::string kind;  // "veth", "vxlan"; empty for hardware.
  int mtu = 0;
  bool up = false;
  uint32_t vxlan_source = 0;
};

struct LinkAddress {
  int link = 0;
  uint32_t address = 0;
};

struct Route {
  Subnet destination;
  int link = 0;          // 0: the destination is unreachable.
  uint32_t gateway = 0;  // Taken to be on the link. 0: the destination itself is.
  uint32_t source = 0;   // The preferred source address, or 0.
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
  uint32_t source = 0;  // Of outer packets. 0: chosen by the route.
  int mtu = 0;
};

// An entry of a VXLAN device's forwarding database: frames for `mac` go to that endpoint.
struct VxlanPeer {
  MacAddress mac{};
  uint32_t address = 0;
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

  // Gives the link `address`/32.
  absl::Status SetAddress(int link, uint32_t address);
  absl::StatusOr<std::vector<LinkAddress>> Addresses();

  absl::Status SetRoute(const Route& route);
  absl::Status DeleteRoute(const Route& route);
  // The IPv4 routes of the main table.
  absl::StatusOr<std::vector<Route>> Routes();
  // Packets with that mark look up the routing table with the same number first.
  absl::Status SetMarkRule(uint32_t mark);
  absl::Status DeleteMarkRule(uint32_t mark);

  // A permanent ARP entry.
  absl::Status SetNeighbour(int link, uint32_t address, const MacAddress& mac);
  absl::Status DeleteNeighbour(int link, uint32_t address);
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
