// Which Nodes are peers in the overlay, and how each is reached.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/object.h"
#include "network/node_layout.h"

namespace skiff::network {

struct OverlayPeer {
  std::string name;
  uint32_t endpoint = 0;  // The destination of the outer packets.
  bool same_machine = false;
  bool direct = false;  // The endpoint is the gateway to its pods, and nothing is encapsulated.
  bool operator==(const OverlayPeer&) const = default;
};

struct OverlayPlan {
  std::map<Subnet, OverlayPeer> peers;  // By pod subnet.
  // Nodes that cannot be reached as they are configured, each with the cause and the remedy.
  std::set<std::string> problems;
};

// A node's VNI is the first 24 bits of its pod subnet. Nodes that share a machine thereby share
// the UDP port, and no VNI needs to be published.
inline uint32_t VniOf(const Subnet& pods) { return pods.base >> 8; }

// `host_addresses` are all the addresses of this machine.
OverlayPlan PlanOverlay(const std::vector<api::ObjectPtr>& nodes, const NodeLayout& own,
                        const std::set<uint32_t>& host_addresses);

}  // namespace skiff::network
