// Which Nodes are peers in the overlay, and how each is reached.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/object.h"
#include "network/node_layout.h"

namespace skiff::network {

struct OverlayPeer {
  std::string name;
  Ip endpoint;  // The destination of the outer packets.
  bool same_machine = false;
  bool direct = false;  // The endpoint is the gateway to its pods, and nothing is encapsulated.
  // The IPv6 subnet of a dual-stack peer. It is encapsulated even if the peer is direct.
  std::optional<IpPrefix> ipv6_pods = std::nullopt;
  bool operator==(const OverlayPeer&) const = default;
};

struct OverlayPlan {
  std::map<IpPrefix, OverlayPeer> peers;  // By pod subnet; a dual-stack peer by that of IPv4.
  // Nodes that cannot be reached as they are configured, each with the cause and the remedy.
  std::set<std::string> problems;
};

// A node's VNI is the first 24 bits of its IPv4 pod subnet, or is derived from its IPv6 subnet if
// it has no other. Nodes that share a machine thereby share the UDP port, and no VNI needs to be
// published.
uint32_t VniOf(const IpPrefix& pods);

// Returns the family of the outer packets of the node whose link layout is `own`.
inline IpFamily OuterFamily(const NodeLayout& own) {
  return own.has_underlay() ? own.underlay.family() : own.family();
}

// `own` is the node's link layout, and `ipv6` its second layout if it is dual-stack.
// `host_addresses` are all the addresses of this machine.
OverlayPlan PlanOverlay(const std::vector<api::ObjectPtr>& nodes, const NodeLayout& own,
                        const std::set<Ip>& host_addresses, const NodeLayout* ipv6 = nullptr);

}  // namespace skiff::network
