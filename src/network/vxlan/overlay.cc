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

std::string UnreachableMessage(const OverlayPeer& peer, uint32_t underlay) {
  if (peer.direct) {
    return absl::StrCat("Node ", peer.name,
                        " does not answer through direct routing. Let both hosts forward pod "
                        "traffic and the link carry pod addresses, or turn direct routing off");
  }
  return absl::StrCat("Node ", peer.name, " does not answer through the overlay. Allow UDP port ",
                      kVxlanPort, " in both directions between ", FormatIpv4(underlay), " and ",
                      FormatIpv4(peer.endpoint));
}

// The host tracks connections for its NAT rules. Outer packets need none of that, and each inner
// flow would take an entry.
void SkipConntrack(uint32_t underlay, NftBatch* batch) {
  constexpr int kBeforeConntrack = -300;
  for (const auto& [chain, hook, field] :
       {std::tuple("untracked_in", NftHook::kPrerouting, NftField::kDestinationAddress),
        std::tuple("untracked_out", NftHook::kOutput, NftField::kSourceAddress)}) {
    batch->AddBaseChain(chain, "filter", hook, kBeforeConntrack);
    batch->AddRule(chain, NftRule()
                              .DestinationPort(IPPROTO_UDP, kVxlanPort)
                              .Address(field, {underlay, 32})
                              .NoTrack());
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
  SKIFF_ASSIGN_OR_RETURN(const auto assigned, node_->host_routing().Addresses());
  std::set<uint32_t> host_addresses;
  for (const LinkAddress& one : assigned) host_addresses.insert(one.address);
  OverlayPlan plan = PlanOverlay(nodes_.In(""), node_->layout(), host_addresses);
  // A packet that took a direct route too early would leave a masqueraded conntrack entry.
  waiting_ = !DirectPeersAdmitted(plan.peers);
  if (waiting_) return absl::OkStatus();
  // Without a subnet, only an earlier address or an earlier process can have left direct routes.
  if (node_->layout().direct_subnet || direct_link_ != 0 || (rebuild_ && !node_->created())) {
    SKIFF_ASSIGN_OR_RETURN(direct_link_, SyncDirectRoutes(node_, plan.peers));
  }
  SKIFF_RETURN_IF_ERROR(Apply(plan.peers));
  for (const std::string& problem : plan.problems) {
    if (!problems_.contains(problem)) Warn("PeerUnreachable", problem);
  }
  problems_ = std::move(plan.problems);
  return absl::OkStatus();
}

bool Overlay::DirectPeersAdmitted(const std::map<Subnet, OverlayPeer>& peers) {
  if (!node_->layout().direct_subnet) return true;
  std::set<Subnet> direct;
  for (const auto& [pods, peer] : peers) {
    if (peer.direct) direct.insert(pods);
  }
  return admit_direct_(direct);
}

absl::Status Overlay::Apply(const std::map<Subnet, OverlayPeer>& peers) {
  if (!rebuild_ && peers == applied_) return absl::OkStatus();
  if (rebuild_) SKIFF_RETURN_IF_ERROR(RemoveLeftovers(peers));
  for (const auto& [pods, peer] : applied_) {
    if (!peers.contains(pods)) SKIFF_RETURN_IF_ERROR(RemovePeer(pods));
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
absl::Status Overlay::RemoveLeftovers(const std::map<Subnet, OverlayPeer>& peers) {
  applied_.clear();
  unverified_.clear();
  device_ = node_->inside_routing().GetLink(kVxlanName).value_or(Link()).index;
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> inner, node_->inside_routing().Routes());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Route> outer, node_->host_routing().Routes());
  std::set<Subnet> found;
  for (const Route& route : inner) {
    if (device_ != 0 && route.link == device_) found.insert(route.destination);
  }
  for (const Route& route : outer) {
    if (route.metric == HostRoute(route.destination).metric) found.insert(route.destination);
  }
  for (const Subnet& pods : found) {
    if (!peers.contains(pods)) SKIFF_RETURN_IF_ERROR(RemovePeer(pods));
  }
  return absl::OkStatus();
}

absl::Status Overlay::EnsureDevice() {
  const NodeLayout& own = node_->layout();
  Rtnetlink& inside = node_->inside_routing();
  const VxlanSpec spec{kVxlanName, MacFor(own.router()), VniOf(own.pods),
                       kVxlanPort, own.underlay,         node_->mtu()};
  absl::StatusOr<Link> link = inside.GetLink(kVxlanName);
  if (!link.ok() || link->vxlan_source != spec.source) {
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

absl::Status Overlay::ProgramFilter(const std::map<Subnet, OverlayPeer>& peers) {
  const NodeLayout& own = node_->layout();
  std::set<uint32_t> accepted;
  for (const auto& [pods, peer] : peers) {
    accepted.insert(peer.same_machine ? own.router() : peer.endpoint);
  }
  NftBatch batch(node_->overlay_table());
  if (accepted.empty()) {
    // A new node without peers has no table, and deleting one would slow its start.
    if (!accepted_.empty() || !node_->created()) batch.DeleteTable();
    accepted_.clear();
  } else if (rebuild_ || accepted_.empty()) {
    accepted_.clear();
    batch.ResetTable();
    batch.AddSet({kPeersSet, {NftType::kAddress}});
    batch.AddBaseChain("input", "filter", NftHook::kInput, 0);
    batch.AddRule("input", NftRule()
                               .DestinationPort(IPPROTO_UDP, kVxlanPort)
                               .VxlanId(VniOf(own.pods))
                               .Load({NftField::kSourceAddress})
                               .InSet(kPeersSet, NftMatch::kIsNot)
                               .Drop());
    // A pod's packets would be masqueraded, and so pass for this node's.
    batch.AddBaseChain("forward", "filter", NftHook::kForward, 0);
    batch.AddRule(
        "forward",
        NftRule().DestinationPort(IPPROTO_UDP, kVxlanPort).InputInterface(kAnyHostLink).Drop());
    if (own.underlay != 0) SkipConntrack(own.underlay, &batch);
  }
  for (const uint32_t address : accepted_) {
    if (!accepted.contains(address)) batch.DeleteElement(kPeersSet, NftTuple().Address(address));
  }
  for (const uint32_t address : accepted) {
    if (!accepted_.contains(address)) batch.AddElement(kPeersSet, {NftTuple().Address(address)});
  }
  accepted_ = std::move(accepted);
  return batch.Commit(netfilter_);
}

Route Overlay::HostRoute(const Subnet& pods) const {
  const NodeLayout& own = node_->layout();
  return {pods, node_->host_link(), own.router(), own.host_address(),
          kPeerRouteMetric + node_->host_link()};
}

absl::Status Overlay::AddPeer(const Subnet& pods, const OverlayPeer& peer) {
  if (peer.direct) {
    SKIFF_RETURN_IF_ERROR(RemovePeer(pods));
    unverified_[pods] = {};
    ScheduleProbe();
    return absl::OkStatus();
  }
  Rtnetlink& inside = node_->inside_routing();
  const uint32_t router = RouterAddress(pods);
  SKIFF_RETURN_IF_ERROR(inside.SetVxlanPeer(device_, {MacFor(router), peer.endpoint, VniOf(pods)}));
  SKIFF_RETURN_IF_ERROR(inside.SetNeighbour(device_, router, MacFor(router)));
  SKIFF_RETURN_IF_ERROR(inside.SetRoute({pods, device_, router}));
  if (!peer.same_machine) {
    unverified_[pods] = {};
    ScheduleProbe();
  }
  return node_->host_routing().SetRoute(HostRoute(pods));
}

absl::Status Overlay::RemovePeer(const Subnet& pods) {
  unverified_.erase(pods);
  SKIFF_RETURN_IF_ERROR(node_->host_routing().DeleteRoute(HostRoute(pods)));
  if (device_ == 0) return absl::OkStatus();
  Rtnetlink& inside = node_->inside_routing();
  const uint32_t router = RouterAddress(pods);
  SKIFF_RETURN_IF_ERROR(inside.DeleteRoute({pods, device_, router}));
  SKIFF_RETURN_IF_ERROR(inside.DeleteNeighbour(device_, router));
  return inside.DeleteVxlanPeer(device_, MacFor(router));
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
    const sockaddr_in target{AF_INET, htons(kProbePort), {htonl(RouterAddress(it->first))}, {}};
    ++it;
    if (!NodeIsReady(nodes_.Get("/" + peer->second.name))) continue;
    if (attempted && ++state.failures == kProbeFailuresToReport) {
      Warn("PeerUnreachable", UnreachableMessage(peer->second, node_->layout().underlay));
    }
    state.attempt =
        node_->inside().Bind(SOCK_STREAM, node_->layout().router(), 0).value_or(UniqueFd());
    // The socket does not block; the next round reads the outcome.
    std::ignore =
        connect(state.attempt.get(), reinterpret_cast<const sockaddr*>(&target), sizeof target);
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
