#include "network/vxlan/peers.h"

#include "absl/strings/str_cat.h"
#include "api/node_network.h"

namespace skiff::network {
namespace {

// Both nodes come to the same answer, so a reply takes the path of its request.
bool RoutesDirectly(const api::Object& peer, uint32_t underlay, const NodeLayout& own) {
  const auto published = peer.meta().annotations().find(api::kDirectRoutingAnnotation);
  if (!own.direct_subnet || published == peer.meta().annotations().end()) return false;
  const absl::StatusOr<Subnet> theirs = Subnet::Parse(published->second);
  return theirs.ok() && theirs->Contains(own.underlay) && own.direct_subnet->Contains(underlay);
}

}  // namespace

OverlayPlan PlanOverlay(const std::vector<api::ObjectPtr>& nodes, const NodeLayout& own,
                        const std::set<uint32_t>& host_addresses) {
  OverlayPlan plan;
  for (const api::ObjectPtr& node : nodes) {
    const std::string& name = node->meta().name();
    const auto pods = Subnet::Parse(node->As<corev1::Node>().spec().pod_cidr());
    if (name == own.node_name || !pods.ok() || pods->length != own.pods.length) continue;
    if (pods->Overlaps(own.pods) || plan.peers.contains(*pods)) {
      plan.problems.insert(absl::StrCat(
          "Node ", name, " shares its pod subnet ", pods->ToString(),
          " with another node. Drain and stop one of the two, delete its Node and start it again"));
      continue;
    }
    const auto& annotations = node->meta().annotations();
    const auto published = annotations.find(api::kUnderlayAddressAnnotation);
    const uint32_t underlay =
        published == annotations.end() ? 0 : ParseIpv4(published->second).value_or(0);
    if (host_addresses.contains(HostAddress(*pods))) {
      plan.peers[*pods] = {name, RouterAddress(*pods), true};
    } else if (underlay != 0 && !host_addresses.contains(underlay)) {
      if (own.underlay != 0) {
        plan.peers[*pods] = {name, underlay, false, RoutesDirectly(*node, underlay, own)};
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
