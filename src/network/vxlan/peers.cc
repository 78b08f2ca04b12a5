#include "network/vxlan/peers.h"

#include "absl/strings/str_cat.h"
#include "api/node_network.h"
#include "base/fnv1a.h"

namespace skiff::network {
namespace {

// Both nodes come to the same answer, so a reply takes the path of its request.
bool RoutesDirectly(const api::Object& peer, const Ip& underlay, const NodeLayout& own) {
  const auto published = peer.meta().annotations().find(api::kDirectRoutingAnnotation);
  if (!own.direct_subnet || published == peer.meta().annotations().end()) return false;
  const absl::StatusOr<IpPrefix> theirs = IpPrefix::Parse(published->second);
  return theirs.ok() && theirs->Contains(own.underlay) && own.direct_subnet->Contains(underlay);
}

// Returns the Node's pod subnet that has the family and the length of `like`.
std::optional<IpPrefix> PodSubnetLike(const api::Object& node, const IpPrefix& like) {
  const corev1::NodeSpec& spec = node.As<corev1::Node>().spec();
  std::vector<std::string> texts(spec.pod_cidrs().begin(), spec.pod_cidrs().end());
  if (texts.empty()) texts.push_back(spec.pod_cidr());
  for (const std::string& text : texts) {
    const absl::StatusOr<IpPrefix> pods = IpPrefix::Parse(text);
    if (pods.ok() && pods->family() == like.family() && pods->length == like.length) return *pods;
  }
  return std::nullopt;
}

}  // namespace

uint32_t VniOf(const IpPrefix& pods) {
  if (!pods.base.is_v6()) return pods.base.v4() >> 8;
  // The subnet's last 24 bits tell a cluster's nodes apart, and the hash tells clusters apart.
  const auto index = static_cast<uint32_t>(pods.base.value() >> (128 - pods.length));
  const uint64_t range = Fnv1a(IpPrefix(pods.base, pods.length - 24).base.Bytes());
  return (index ^ static_cast<uint32_t>(range >> 32)) & 0xffffff;
}

OverlayPlan PlanOverlay(const std::vector<api::ObjectPtr>& nodes, const NodeLayout& own,
                        const std::set<Ip>& host_addresses, const NodeLayout* ipv6) {
  OverlayPlan plan;
  for (const api::ObjectPtr& node : nodes) {
    const std::string& name = node->meta().name();
    const std::optional<IpPrefix> pods = PodSubnetLike(*node, own.pods);
    if (name == own.node_name || !pods) continue;
    std::optional<IpPrefix> ipv6_pods;
    if (ipv6 != nullptr) ipv6_pods = PodSubnetLike(*node, ipv6->pods);
    if (pods->Overlaps(own.pods) || (ipv6_pods && *ipv6_pods == ipv6->pods) ||
        plan.peers.contains(*pods)) {
      plan.problems.insert(absl::StrCat(
          "Node ", name, " shares its pod subnet ", pods->ToString(),
          " with another node. Drain and stop one of the two, delete its Node and start it again"));
      continue;
    }
    const auto& annotations = node->meta().annotations();
    const auto published = annotations.find(api::kUnderlayAddressAnnotation);
    const Ip underlay =
        published == annotations.end() ? Ip() : Ip::Parse(published->second).value_or(Ip());
    if (host_addresses.contains(HostAddress(*pods))) {
      // A peer without a router address of the outer family is reached through the host's routes.
      const std::optional<IpPrefix> outer = OuterFamily(own) == own.family() ? pods : ipv6_pods;
      if (outer) plan.peers[*pods] = {name, RouterAddress(*outer), true, false, ipv6_pods};
    } else if (!underlay.IsUnspecified() && !host_addresses.contains(underlay)) {
      if (own.has_underlay() && underlay.family() != own.underlay.family()) {
        plan.problems.insert(
            absl::StrCat("Node ", name, " has the address ", underlay.ToString(),
                         " and this node has ", own.underlay.ToString(),
                         ", but the overlay needs one family. Give all nodes addresses of the same "
                         "family with --listen or --node-ip"));
      } else if (own.has_underlay()) {
        plan.peers[*pods] = {name, underlay, false, RoutesDirectly(*node, underlay, own),
                             ipv6_pods};
      } else {
        plan.problems.insert(
            absl::StrCat("Node ", name,
                         " is on another machine, but this node has no address that it could "
                         "reach. Start this node's server with --listen on such an address"));
      }
    }
  }
  return plan;
}

}  // namespace skiff::network
