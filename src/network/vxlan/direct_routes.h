// Direct routing: IPv4 pod traffic between nodes on one link leaves the host without encapsulation.
//
//   route      POD-SUBNET via PEER-ADDRESS dev LINK src HOST-ADDRESS      on the host only
//
// The node's namespace has no route for such a peer, so its default route leads to the host. The
// kernel deletes these routes with their source address, that is, with the node's uplink.
//
// Threads: that of the NodeNamespace. Calls block on the kernel.
#pragma once

#include <map>
#include <optional>

#include "network/node_namespace.h"
#include "network/vxlan/peers.h"

namespace skiff::network {

// Returns the subnet of the link that has `underlay`: the addresses that the host reaches there
// without a gateway. Returns nothing if the link has no such subnet.
absl::StatusOr<std::optional<IpPrefix>> LinkSubnetOf(const Ip& underlay);

// Makes the node's direct routes on the host those of the direct ones among `peers`. Returns the
// index of their link, or 0 if direct routing is off or the link is down.
absl::StatusOr<int> SyncDirectRoutes(NodeNamespace* node,
                                     const std::map<IpPrefix, OverlayPeer>& peers);

}  // namespace skiff::network
