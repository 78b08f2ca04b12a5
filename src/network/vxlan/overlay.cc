#include "network/vxlan/overlay.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/node_network.h"
#include "base/status.h"
#include "network/kernel/nftables.h"
#include "network/vxlan/direct_routes.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kOverlayRetry = absl::Seconds(1);
constexpr absl::Duration kProbeInterval = absl::Seconds(3);
constexpr int kProbeFailuresToReport = 2;
// Nothing listens there, so a peer's router answers with a TCP reset.
constexpr uint16_t kProbePort = 9;
// The host prefers the route of the node that owns a subnet, if that node is on this machine.
constexpr uint32_t kPeerRouteMetric = 1U << 30;
constexpr char kPeersSet[] = "peers";

bool NodeIsReady(const api::ObjectPtr& node) {
  if (node == nullptr) return false;
  const auto* ready = api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True";
}

// The annotations that say how a node is reached.
std::string UnderlayOf(const api::Object& node) {
  std::string out;
  for (const char* key : {api::kUnderlayAddressAnnotation, api::kDirectRoutingAnnotation}) {
    const auto found = node.meta().annotations().find(key);
    absl::StrAppend(&out, found == node.meta().annotations().end() ? "" : found->second, " ");
  }
  return out;
}

std::string UnreachableMessage(const OverlayPeer& peer, const Ip& underlay) {
  if (peer.direct) {
    return absl::StrCat("Node ", peer.name,
                        " does not answer through direct routing. Let both hosts forward pod "
                        "traffic and the link carry pod addresses, or turn direct routing off");
  }
  return absl::StrCat("Node ", peer.name, " does not answer through the overlay. Allow UDP port ",
                      kVxlanPort, " in both directions between ", underlay.ToString(), " and ",
                      peer.endpoint.ToString());
}

// The next hop on the VXLAN device for a peer's subnet.
Ip OverlayGateway(const IpPrefix& pods) {
  if (!pods.base.is_v6()) return RouterAddress(pods);
  return LinkLocalAddress(static_cast<uint64_t>(pods.base.value() >> (128 - pods.length)));
}

// The host tracks connections for its NAT rules. Outer packets need none of that, and each inner
// flow would take an entry.
void SkipConntrack(const Ip& underlay, NftBatch* batch) {
  constexpr int kBeforeConntrack = -300;
  for (const auto& [chain, hook, field] :
       {std::tuple("untracked_in", NftHook::kPrerouting, NftField::kDestinationAddress),
        std::tuple("untracked_out", NftHook::kOutput, NftField::kSourceAddress)}) {
    batch->AddBaseChain(chain, "filter", hook, kBeforeConntrack);
    batch->AddRule(
        chain,
        batch->Rule().DestinationPort(IPPROTO_UDP, kVxlanPort).Address(field, underlay).NoTrack());
  }
}

}  // namespace

Overlay::Overlay(NodeNamespace* node, NetlinkSocket* netfilter, client::Client* client,
                 Executor* loop, client::EventRecorder* events, Logger logger,
                 AdmitDirect admit_direct)
    : node_(node),
      netfilter_(netfilter),
      loop_(loop),
      events_(events),
      logger_(std::move(logger)),
      admit_direct_(std::move(admit_direct)),
      nodes_(client, loop, api::ResourceOf<corev1::Node>(),
             {.label_selector = api::kPodNetworkLabel}) {
  nodes_.AddHandler([this](const auto& before, const auto& now) { OnNode(before, now); });
  nodes_.Start();
}

Overlay::~Overlay() {
  loop_->Cancel(sync_timer_);
  loop_->Cancel(probe_timer_);
}

void Overlay::OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before == nullptr || now == nullptr || UnderlayOf(*before) != UnderlayOf(*now) ||
      before->As<corev1::Node>().spec().pod_cidr() != now->As<corev1::Node>().spec().pod_cidr()) {
    ScheduleSync();
  }
  if (!unverified_.empty() && NodeIsReady(now)) ScheduleProbe();
}

void Overlay::Rebuild() {
  rebuild_ = true;
  ScheduleSync();
}

void Overlay::Resume() {
  if (std::exchange(waiting_, false)) ScheduleSync();
}

void Overlay::ScheduleSync() {
  loop_->Cancel(sync_timer_);
  sync_timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] {
    const absl::Status status = nodes_.synced() ? Sync() : absl::OkStatus();
    if (status.ok()) return;
    const std::string message = absl::StrCat("Cannot program the overlay: ", status.message());
    if (problems_.insert(message).second) Warn("OverlayFailed", message);
    rebuild_ = true;
    sync_timer_ = loop_->PostAfter(kOverlayRetry, [this] { ScheduleSync(); });
  });
}

absl::Status Overlay::Sync() {
  std::set<Ip> host_addresses;
  for (const IpFamily family : {IpFamily::kIpv4, IpFamily::kIpv6}) {
    // IPv6 pods may have an IPv4 underlay, but not the reverse.
    if (family == IpFamily::kIpv6 && node_->LayoutOf(family) == nullptr) continue;
    SKIFF_ASSIGN_OR_RETURN(const auto assigned, node_->host_routing().Addresses(family));
    for (const LinkAddress& one : assigned) host_addresses.insert(one.address);
  }
  OverlayPlan plan =
      PlanOverlay(nodes_.In(""), node_->link_layout(), host_addresses,
                  node_->layouts().size() > 1 ? node_->LayoutOf(IpFamily::kIpv6) : nullptr);
  // A packet that took a direct route too early would leave a masqueraded conntrack entry.
  waiting_ = !DirectPeersAdmitted(plan.peers);
  if (waiting_) return absl::OkStatus();
  // Without a subnet, only an earlier address or an earlier process can have left direct routes.
  if (node_->link_layout().direct_subnet || direct_link_ != 0 || (rebuild_ && !node_->created())) {
    SKIFF_ASSIGN_OR_RETURN(direct_link_, SyncDirectRoutes(node_, plan.peers));
  }
  SKIFF_RETURN_IF_ERROR(Apply(plan.peers));
  for (const std::string& problem : plan.problems) {
    if (!problems_.contains(problem)) Warn("PeerUnreachable", problem);
  }
  problems_ = std::move(plan.problems);
  return absl::OkStatus();
}

bool Overlay::DirectPeersAdmitted(const std::map<IpPrefix, OverlayPeer>& peers) {
  if (!node_->link_layout().direct_subnet) return true;
  std::set<IpPrefix> direct;
  for (const auto& [pods, peer] : peers) {
    if (peer.direct) direct.insert(pods);
  }
  return admit_direct_(direct);
}

absl::Status Overlay::Apply(const std::map<IpPrefix, OverlayPeer>& peers) {
  if (!rebuild_ && peers == applied_) return absl::OkStatus();
  if (rebuild_) SKIFF_RETURN_IF_ERROR(RemoveLeftovers(peers));
  for (const auto& [pods, peer] : applied_) {
    const auto kept = peers.find(pods);
    if (peer.ipv6_pods && (kept == peers.end() || kept->second.ipv6_pods != peer.ipv6_pods)) {
      SKIFF_RETURN_IF_ERROR(RemoveSubnet(*peer.ipv6_pods));
    }
    if (kept == peers.end()) SKIFF_RETURN_IF_ERROR(RemoveSubnet(pods));
  }
  if (peers.empty()) {
    SKIFF_RETURN_IF_ERROR(node_->inside_routing().DeleteLink(kVxlanName));
    device_ = 0;
  }
  SKIFF_RETURN_IF_ERROR(ProgramFilter(peers));
  if (!peers.empty() && (rebuild_ || device_ == 0)) SKIFF_RETURN_IF_ERROR(EnsureDevice());
  for (const auto& [pods, peer] : peers) {
    const auto known = applied_.find(pods);
    if (known != applied_.end() && known->second == peer) continue;
    SKIFF_RETURN_IF_ERROR(AddPeer(pods, peer));
  }
  applied_ = peers;
  rebuild_ = false;
  return absl::OkStatus();
}

// Removes the peers that left while this process was not running.
absl::Status Overlay::RemoveLeftovers(const std::map<IpPrefix, OverlayPeer>& peers) {
  applied_.clear();
  unverified_.clear();
  device_ = node_->inside_routing().GetLink(kVxlanName).value_or(Link()).index;
  std::set<IpPrefix> found;
  for (const NodeLayout& layout : node_->layouts()) {
    SKIFF_ASSIGN_OR_RETURN(const auto inner, node_->inside_routing().Routes(layout.family()));
    SKIFF_ASSIGN_OR_RETURN(const auto outer, node_->host_routing().Routes(layout.family()));
    for (const Route& route : inner) {
      if (device_ != 0 && route.link == device_ && !route.gateway.IsUnspecified())
        found.insert(route.destination);
    }
    for (const Route& route : outer) {
      if (route.metric == HostRoute(route.destination).metric) found.insert(route.destination);
    }
  }
  for (const auto& [pods, peer] : peers) {
    found.erase(pods);
    if (peer.ipv6_pods) found.erase(*peer.ipv6_pods);
  }
  for (const IpPrefix& pods : found) SKIFF_RETURN_IF_ERROR(RemoveSubnet(pods));
  return absl::OkStatus();
}

absl::Status Overlay::EnsureDevice() {
  const NodeLayout& own = node_->link_layout();
  Rtnetlink& inside = node_->inside_routing();
  const VxlanSpec spec{kVxlanName,
                       MacFor(own.router()),
                       VniOf(own.pods),
                       kVxlanPort,
                       own.has_underlay() ? own.underlay : Ip::Any(own.family()),
                       node_->mtu()};
  absl::StatusOr<Link> link = inside.GetLink(kVxlanName);
  // The kernel does not report an unspecified source.
  if (!link.ok() || link->vxlan_source != (own.has_underlay() ? own.underlay : Ip())) {
    SKIFF_RETURN_IF_ERROR(inside.DeleteLink(kVxlanName));
    SKIFF_RETURN_IF_ERROR(node_->host_routing().AddVxlan(spec, node_->inside()));
    link = inside.GetLink(kVxlanName);
  }
  SKIFF_RETURN_IF_ERROR(link.status());
  device_ = link->index;
  SKIFF_RETURN_IF_ERROR(
      node_->inside().SetSysctl(absl::StrCat("ipv4/conf/", kVxlanName, "/rp_filter"), "0"));
  return Annotate(inside.SetUp(device_, spec.mtu),
                  absl::StrCat("open UDP port ", kVxlanPort, " for VXLAN"));
}

absl::Status Overlay::ProgramFilter(const std::map<IpPrefix, OverlayPeer>& peers) {
  const NodeLayout& own = node_->link_layout();
  const IpFamily outer = OuterFamily(own);
  std::set<Ip> accepted;
  for (const auto& [pods, peer] : peers) {
    accepted.insert(peer.same_machine ? node_->LayoutOf(outer)->router() : peer.endpoint);
  }
  if (rebuild_ && node_->LayoutOf(IpFamily::kIpv6) != nullptr) {
    // The node may have had an underlay of the other family.
    const IpFamily other = outer == IpFamily::kIpv4 ? IpFamily::kIpv6 : IpFamily::kIpv4;
    SKIFF_RETURN_IF_ERROR(DeleteNftTableIfPresent(netfilter_, node_->overlay_table(), other));
  }
  NftBatch batch(node_->overlay_table(), outer);
  if (accepted.empty()) {
    // A new node without peers has no table, and deleting one would slow its start.
    if (!accepted_.empty() || !node_->created()) batch.DeleteTable();
    accepted_.clear();
  } else if (rebuild_ || accepted_.empty()) {
    accepted_.clear();
    batch.ResetTable();
    batch.AddSet({kPeersSet, {NftType::kAddress}});
    batch.AddBaseChain("input", "filter", NftHook::kInput, 0);
    batch.AddRule("input", batch.Rule()
                               .DestinationPort(IPPROTO_UDP, kVxlanPort)
                               .VxlanId(VniOf(own.pods))
                               .Load({NftField::kSourceAddress})
                               .InSet(kPeersSet, NftMatch::kIsNot)
                               .Drop());
    // A pod's packets would be masqueraded, and so pass for this node's.
    batch.AddBaseChain("forward", "filter", NftHook::kForward, 0);
    batch.AddRule(
        "forward",
        batch.Rule().DestinationPort(IPPROTO_UDP, kVxlanPort).InputInterface(kAnyHostLink).Drop());
    if (own.has_underlay()) SkipConntrack(own.underlay, &batch);
  }
  for (const Ip& address : accepted_) {
    if (!accepted.contains(address)) batch.DeleteElement(kPeersSet, NftTuple().Address(address));
  }
  for (const Ip& address : accepted) {
    if (!accepted_.contains(address)) batch.AddElement(kPeersSet, {NftTuple().Address(address)});
  }
  accepted_ = std::move(accepted);
  return batch.Commit(netfilter_);
}

Route Overlay::HostRoute(const IpPrefix& pods) const {
  const NodeLayout& own = *node_->LayoutOf(pods.family());
  return {pods, node_->host_link(), own.is_v6() ? RouterLinkLocal() : own.router(),
          own.host_address(), kPeerRouteMetric + node_->host_link()};
}

absl::Status Overlay::AddPeer(const IpPrefix& pods, const OverlayPeer& peer) {
  const MacAddress mac = MacFor(RouterAddress(pods));
  if (peer.direct) SKIFF_RETURN_IF_ERROR(RemoveSubnet(pods));
  if (!peer.direct || peer.ipv6_pods) {
    SKIFF_RETURN_IF_ERROR(
        node_->inside_routing().SetVxlanPeer(device_, {mac, peer.endpoint, VniOf(pods)}));
  }
  if (!peer.direct) SKIFF_RETURN_IF_ERROR(AddSubnet(pods, mac));
  if (peer.ipv6_pods) SKIFF_RETURN_IF_ERROR(AddSubnet(*peer.ipv6_pods, mac));
  if (!peer.same_machine) {
    unverified_[pods] = {};
    ScheduleProbe();
  }
  return absl::OkStatus();
}

absl::Status Overlay::AddSubnet(const IpPrefix& pods, const MacAddress& mac) {
  Rtnetlink& inside = node_->inside_routing();
  SKIFF_RETURN_IF_ERROR(inside.SetNeighbour(device_, OverlayGateway(pods), mac));
  SKIFF_RETURN_IF_ERROR(inside.SetRoute({pods, device_, OverlayGateway(pods)}));
  return node_->host_routing().SetRoute(HostRoute(pods));
}

// The FDB entry goes with the subnet from which its MAC is derived.
absl::Status Overlay::RemoveSubnet(const IpPrefix& pods) {
  unverified_.erase(pods);
  SKIFF_RETURN_IF_ERROR(node_->host_routing().DeleteRoute(HostRoute(pods)));
  if (device_ == 0) return absl::OkStatus();
  Rtnetlink& inside = node_->inside_routing();
  SKIFF_RETURN_IF_ERROR(inside.DeleteRoute({pods, device_, OverlayGateway(pods)}));
  SKIFF_RETURN_IF_ERROR(inside.DeleteNeighbour(device_, OverlayGateway(pods)));
  return inside.DeleteVxlanPeer(device_, MacFor(RouterAddress(pods)));
}

void Overlay::ScheduleProbe() {
  if (probe_timer_ != 0) return;
  probe_timer_ = loop_->PostAfter(kProbeInterval, [this] {
    probe_timer_ = 0;
    Probe();
  });
}

// A firewall between two machines is invisible otherwise: both Nodes are Ready.
void Overlay::Probe() {
  for (auto it = unverified_.begin(); it != unverified_.end();) {
    const auto peer = applied_.find(it->first);
    Unverified& state = it->second;
    int error = 0;
    socklen_t size = sizeof error;
    const bool attempted =
        getsockopt(state.attempt.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0;
    state.attempt.Reset();
    if (error == ECONNREFUSED || peer == applied_.end()) {
      it = unverified_.erase(it);
      continue;
    }
    sockaddr_storage target{};
    size = RouterAddress(it->first).ToSocketAddress(kProbePort, &target);
    ++it;
    if (!NodeIsReady(nodes_.Get("/" + peer->second.name))) continue;
    if (attempted && ++state.failures == kProbeFailuresToReport) {
      Warn("PeerUnreachable", UnreachableMessage(peer->second, node_->layout().underlay));
    }
    state.attempt =
        node_->inside().Bind(SOCK_STREAM, node_->link_layout().router(), 0).value_or(UniqueFd());
    // The socket does not block; the next round reads the outcome.
    std::ignore = connect(state.attempt.get(), reinterpret_cast<const sockaddr*>(&target), size);
    ScheduleProbe();
  }
}

void Overlay::Warn(const std::string& reason, const std::string& message) {
  logger_.Warning("%s", message);
  if (const api::ObjectPtr own = nodes_.Get("/" + node_->layout().node_name)) {
    events_->Record(*own, "Warning", reason, message);
  }
}

}  // namespace skiff::network
