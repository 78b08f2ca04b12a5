// The fixed part of the Service proxy's two nftables tables in each family. Services are elements
// of their maps, so a connection costs the same lookups however many Services there are.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "network/kernel/nftables.h"
#include "network/node_layout.h"

namespace skiff::network {

// The table in the node's namespace, and its maps.
inline constexpr char kNodeTable[] = "skiff";
inline constexpr char kServicesMap[] = "services";    // frontend : action number
inline constexpr char kEndpointsMap[] = "endpoints";  // frontend . index : backend
inline constexpr char kAffinityMap[] = "affinity";    // client . frontend : backend

// The maps of the host's table. They lead to an entry port at the node's router address, which is
// one more frontend in the node's table.
inline constexpr char kAddressPortsMap[] = "address_ports";  // frontend : entry
inline constexpr char kMachinePortsMap[] = "machine_ports";  // protocol . port : entry

// IPv6 has no route_localnet, so connections to ::1 at these ports of machine_ports are refused.
inline constexpr char kLoopbackPortsSet[] = "loopback_ports";

// With direct routing, the host's table has the first address of each direct peer's pod subnet.
inline constexpr char kDirectPeersSet[] = "direct_peers";

// For Services with an idle time: the frontends that have had a new connection within
// kRecentSeconds, and a bit in the action number, which becomes the mark of those connections.
inline constexpr char kRecentFrontendsSet[] = "recent_frontends";
inline constexpr uint32_t kRecentSeconds = 60;
inline constexpr uint32_t kCountedMark = 1 << 30;

// What is done with a new connection. All frontends with the same action share one chain.
struct ProxyAction {
  uint32_t backends = 0;
  uint32_t affinity_seconds = 0;
  bool drop = false;
  std::optional<std::vector<IpPrefix>> sources = std::nullopt;  // If set, the only clients.
  bool counted = false;  // It needs AddSleepRules, and a number with kCountedMark.
  auto operator<=>(const ProxyAction&) const = default;
};

// Each replaces the table with one whose maps are empty.
void ResetNodeTable(const NodeLayout& node, NftBatch* batch);
void ResetHostTable(const NodeLayout& node, const std::string& host_link, NftBatch* batch);

// Adds to the node's table what Services with an idle time need.
void AddSleepRules(const NodeLayout& node, NftBatch* batch);

// Adds the chains of an action to the node's table, under a number that is not in use and not 0.
void AddProxyAction(const ProxyAction& action, uint32_t number, NftBatch* batch);

}  // namespace skiff::network
