#include "network/vxlan/direct_routes.h"

#include <set>

#include "base/status.h"

namespace skiff::network {
namespace {

// Lower than the metric of the routes into the overlay, which another node on this host may have.
constexpr uint32_t kDirectRouteMetric = 1U << 29;

// Returns the most specific route without a gateway that covers the host's own address `underlay`.
absl::StatusOr<std::optional<Route>> LinkRouteOf(const Ip& underlay,
                                                 const std::vector<Route>& routes,
                                                 Rtnetlink* routing) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<LinkAddress> addresses, routing->Addresses());
  std::optional<Route> best;
  for (const LinkAddress& assigned : addresses) {
    if (assigned.address != underlay) continue;
    for (const Route& route : routes) {
      const IpPrefix& subnet = route.destination;
      if (route.link != assigned.link || !route.gateway.IsUnspecified() ||
          !subnet.Contains(underlay) || subnet.length == 0 || subnet.length == 32) {
        continue;
      }
      if (!best || subnet.length > best->destination.length) best = route;
    }
  }
  return best;
}

}  // namespace

absl::StatusOr<std::optional<IpPrefix>> LinkSubnetOf(const Ip& underlay) {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> routes, routing.Routes());
  SKIFF_ASSIGN_OR_RETURN(const std::optional<Route> route, LinkRouteOf(underlay, routes, &routing));
  return route ? std::optional(route->destination) : std::nullopt;
}

absl::StatusOr<int> SyncDirectRoutes(NodeNamespace* node,
                                     const std::map<IpPrefix, OverlayPeer>& peers) {
  const NodeLayout& own = node->link_layout();
  Rtnetlink& routing = node->host_routing();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> routes, routing.Routes());
  int link = 0;
  if (own.direct_subnet) {
    SKIFF_ASSIGN_OR_RETURN(const auto found, LinkRouteOf(own.underlay, routes, &routing));
    if (found) link = found->link;
  }
  const uint32_t metric = kDirectRouteMetric + node->host_link();
  std::set<IpPrefix> present;
  for (const Route& route : routes) {
    if (route.metric != metric || route.source != own.host_address()) continue;
    const auto peer = peers.find(route.destination);
    if (peer == peers.end() || !peer->second.direct) {
      SKIFF_RETURN_IF_ERROR(routing.DeleteRoute(route));
    } else if (route.link == link && route.gateway == peer->second.endpoint) {
      present.insert(route.destination);
    }
  }
  for (const auto& [pods, peer] : peers) {
    if (link == 0 || !peer.direct || present.contains(pods)) continue;
    SKIFF_RETURN_IF_ERROR(
        routing.SetRoute({pods, link, peer.endpoint, own.host_address(), metric}));
  }
  return link;
}

}  // namespace skiff::network
