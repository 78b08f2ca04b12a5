#include "network/node_namespace.h"

#include <fcntl.h>
#include <sys/file.h>

#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "base/fnv1a.h"
#include "base/paths.h"
#include "base/status.h"
#include "network/host_inspection.h"
#include "network/host_ipv6.h"
#include "network/kernel/nftables.h"

namespace skiff::network {
namespace {

constexpr char kPinDirectory[] = "/run";
constexpr char kOwnerSuffix[] = ".owner";
constexpr int kLoopbackIndex = 1;

std::string NamespaceName(const std::string& state_dir) {
  return absl::StrFormat("%s%08x", kHostLinkPrefix, Fnv1a(state_dir) >> 32);
}

std::string PinPath(const std::string& name) {
  return absl::StrCat(kPinDirectory, "/", name, ".netns");
}

// The file holds the node's state directory, and is locked while the node's process runs.
std::string OwnerPath(const std::string& name) {
  return absl::StrCat(kPinDirectory, "/", name, kOwnerSuffix);
}

std::string OverlayTableOf(const std::string& name) { return name + "-vxlan"; }

// Leaves out the bits that kube-proxy, Calico and Tailscale test in marks.
uint32_t MarkOf(const std::string& name) {
  return (static_cast<uint32_t>(Fnv1a(name)) & 0x3f003fff) | 0x40000000;
}

absl::Status RemoveByName(const std::string& name, const NetworkNamespace& host,
                          Rtnetlink* routing) {
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket netfilter, host.OpenNetlink(NETLINK_NETFILTER));
  absl::Status result;
  for (const std::string& table : {name, OverlayTableOf(name)}) {
    NftBatch batch(table);
    batch.DeleteTable();
    result.Update(batch.Commit(&netfilter));
    result.Update(DeleteNftTableIfPresent(&netfilter, table, IpFamily::kIpv6));
  }
  result.Update(routing->DeleteMarkRule(MarkOf(name), IpFamily::kIpv4));
  routing->DeleteMarkRule(MarkOf(name), IpFamily::kIpv6).IgnoreError();  // The kernel may lack it.
  result.Update(routing->DeleteLink(name));
  result.Update(NetworkNamespace::Unpin(PinPath(name)));
  unlink(OwnerPath(name).c_str());
  return result;
}

void RemoveAbandonedNamespaces(const NetworkNamespace& host, Rtnetlink* routing) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(kPinDirectory, error)) {
    const std::filesystem::path& path = entry.path();
    const std::string name = path.stem();
    if (path.extension() != kOwnerSuffix || !absl::StartsWith(name, kHostLinkPrefix)) continue;
    const UniqueFd lock(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::string state_dir;
    std::getline(std::ifstream(path), state_dir, '\0');
    if (!state_dir.empty() && access(state_dir.c_str(), F_OK) != 0 && errno == ENOENT &&
        flock(lock.get(), LOCK_EX | LOCK_NB) == 0) {
      RemoveByName(name, host, routing).IgnoreError();
    }
  }
}

absl::StatusOr<UniqueFd> ClaimName(const std::string& name, const std::string& state_dir) {
  std::error_code error;
  CreateOwnedDirectories(state_dir, error);
  if (error) return ErrnoStatus(error.value(), state_dir);
  const std::string path = OwnerPath(name);
  UniqueFd lock(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!lock.valid() || TEMP_FAILURE_RETRY(flock(lock.get(), LOCK_SH)) != 0 ||
      write(lock.get(), state_dir.data(), state_dir.size()) < 0) {
    return ErrnoStatus(errno, absl::StrCat("write ", path));
  }
  return lock;
}

absl::Status CheckPodSubnetLength(const IpPrefix& pods) {
  const auto [least, most] = pods.base.is_v6() ? std::pair(48, 126) : std::pair(16, 30);
  if (pods.length >= least && pods.length <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("subnet \"", pods.ToString(),
                                                 "\": a node's pod subnet has a length of ", least,
                                                 " to ", most));
}

}  // namespace

std::vector<std::string> StateDirsOfPinnedNamespaces() {
  std::vector<std::string> out;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(kPinDirectory, error)) {
    const std::filesystem::path& path = entry.path();
    if (path.extension() == kOwnerSuffix &&
        absl::StartsWith(path.stem().string(), kHostLinkPrefix)) {
      std::getline(std::ifstream(path), out.emplace_back(), '\0');
    }
  }
  return out;
}

bool IsNamespaceInUse(const std::string& state_dir) {
  const UniqueFd lock(open(OwnerPath(NamespaceName(state_dir)).c_str(), O_RDONLY | O_CLOEXEC));
  return lock.valid() && flock(lock.get(), LOCK_EX | LOCK_NB) != 0;
}

absl::Status RemoveNamespaceOf(const std::string& state_dir) {
  const std::string name = NamespaceName(state_dir);
  SKIFF_ASSIGN_OR_RETURN(const NetworkNamespace host, NetworkNamespace::Current());
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink host_routing, Rtnetlink::Open(host));
  bool created = false;
  if (const auto inside = NetworkNamespace::OpenPinned(PinPath(name), &created); inside.ok()) {
    // The namespace ends some time later; the VNI and the port must be free now.
    if (auto routing = Rtnetlink::Open(*inside); routing.ok()) {
      routing->DeleteLink(kVxlanName).IgnoreError();
    }
  }
  return RemoveByName(name, host, &host_routing);
}

NodeNamespace::NodeNamespace(std::vector<NodeLayout> layouts, NetworkNamespace host,
                             NetworkNamespace inside, Rtnetlink host_routing,
                             Rtnetlink inside_routing)
    : layouts_(std::move(layouts)),
      name_(NamespaceName(layout().state_dir)),
      host_(std::move(host)),
      inside_(std::move(inside)),
      host_routing_(std::move(host_routing)),
      inside_routing_(std::move(inside_routing)) {}

absl::StatusOr<std::unique_ptr<NodeNamespace>> NodeNamespace::Open(NodeLayout layout) {
  return Open(std::vector<NodeLayout>{std::move(layout)});
}

absl::StatusOr<std::unique_ptr<NodeNamespace>> NodeNamespace::Open(
    std::vector<NodeLayout> layouts) {
  const auto on_host = layouts.at(0).on_host;
  for (NodeLayout& layout : layouts) {
    SKIFF_RETURN_IF_ERROR(CheckPodSubnetLength(layout.pods));
    if (layout.is_v6()) SKIFF_RETURN_IF_ERROR(CheckIpv6IsEnabled());
    layout.on_host = nullptr;
  }
  if (on_host) {
    absl::StatusOr<std::unique_ptr<NodeNamespace>> opened;
    SKIFF_RETURN_IF_ERROR(on_host([&] { return (opened = Open(layouts)).status(); }));
    return opened;
  }
  SKIFF_ASSIGN_OR_RETURN(NetworkNamespace host, NetworkNamespace::Current());
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink host_routing, Rtnetlink::Open(host));
  RemoveAbandonedNamespaces(host, &host_routing);
  const std::string name = NamespaceName(layouts[0].state_dir);
  SKIFF_ASSIGN_OR_RETURN(UniqueFd owner_lock, ClaimName(name, layouts[0].state_dir));
  bool created = false;
  SKIFF_ASSIGN_OR_RETURN(NetworkNamespace inside,
                         NetworkNamespace::OpenPinned(PinPath(name), &created));
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink inside_routing, Rtnetlink::Open(inside));
  std::unique_ptr<NodeNamespace> out(new NodeNamespace(std::move(layouts), std::move(host),
                                                       std::move(inside), std::move(host_routing),
                                                       std::move(inside_routing)));
  out->owner_lock_ = std::move(owner_lock);
  out->created_ = created;
  absl::Status status = out->InspectHost();
  if (status.ok()) status = out->SetSysctls();
  if (status.ok()) status = out->Reconcile();
  if (status.ok()) return out;
  if (created) out->Remove().IgnoreError();
  return status;
}

std::string NodeNamespace::overlay_table() const { return OverlayTableOf(name_); }
uint32_t NodeNamespace::mark() const { return MarkOf(name_); }

const NodeLayout* NodeNamespace::LayoutOf(IpFamily family) const {
  for (const NodeLayout& layout : layouts_) {
    if (layout.family() == family) return &layout;
  }
  return nullptr;
}

const NodeLayout& NodeNamespace::link_layout() const {
  return layouts_.front().is_v6() ? layouts_.back() : layouts_.front();
}

void NodeNamespace::SetUnderlay(const std::vector<NodeLayout>& moved) {
  for (size_t i = 0; i < layouts_.size(); ++i) {
    layouts_[i].underlay = moved.at(i).underlay;
    layouts_[i].other_address = moved[i].other_address;
    layouts_[i].direct_subnet = moved[i].direct_subnet;
  }
}

std::optional<int> NodeNamespace::PodMtuOn(const HostNetwork& host) const {
  const std::optional<int> mtu = host.PodMtu(layout().underlay, link_layout().family());
  // The kernel removes IPv6 from a link with a smaller MTU.
  return mtu && LayoutOf(IpFamily::kIpv6) != nullptr ? std::max(*mtu, kSmallestIpv6Mtu) : mtu;
}

absl::Status NodeNamespace::InspectHost() {
  const bool ipv6 = LayoutOf(IpFamily::kIpv6) != nullptr;
  SKIFF_ASSIGN_OR_RETURN(const HostNetwork found, HostNetwork::Read(&host_routing_, ipv6));
  for (const NodeLayout& layout : layouts_) {
    const auto holder = found.LinkWith(layout.host_address());
    if (created_ && holder.ok() && holder->name != name_ &&
        absl::StartsWith(holder->name, kHostLinkPrefix)) {
      std::string other = holder->name;
      std::getline(std::ifstream(OwnerPath(holder->name)), other, '\0');
      return absl::AlreadyExistsError(absl::StrCat(
          "the pod subnet ", layout.pods.ToString(), " of node ", layout.node_name,
          " is in use on this machine by the node at ", other,
          "; stop that cluster with its pods, or create this one with another --cluster-cidr"));
    }
    // A route to the Service range must not cut the host off from addresses that it uses.
    if (const std::string use = found.ForeignUseOf(layout.services); !use.empty()) {
      unrouted_services_.insert(layout.family());
      warnings_.push_back(
          absl::StrCat("the Service range ", layout.services.ToString(), " overlaps ", use,
                       ", so only pods reach ClusterIPs; to reach "
                       "them from the host, create the cluster with --service-cidr"));
    } else if (layout.primary) {
      service_range_sharers_.merge(found.OtherNodesRouting(layout.services, name_));
    }
  }
  const NodeLayout& own = link_layout();
  if (own.has_underlay()) SKIFF_RETURN_IF_ERROR(found.LinkWith(own.underlay).status());
  mtu_ = PodMtuOn(found).value_or(kEthernetMtu);
  if (const int fits = found.PodMtu(own.underlay, own.family()).value_or(mtu_); fits < mtu_) {
    warnings_.push_back(absl::StrCat(
        "the host's link carries pod packets of ", fits, " bytes, but IPv6 needs ", mtu(),
        ", so large packets to other machines may be lost; raise the link's MTU by ",
        mtu() - fits));
  }
  return absl::OkStatus();
}

absl::Status NodeNamespace::SetSysctls() {
  // "default" applies to the links that are created later, which are mostly those of pods: a pod
  // may use only its own address as the source.
  for (const auto& [name, value] : {std::pair{"ipv4/ip_forward", "1"},
                                    {"ipv4/conf/all/rp_filter", "0"},
                                    {"ipv4/conf/default/rp_filter", "1"},
                                    {"ipv4/conf/all/send_redirects", "0"},
                                    {"ipv4/conf/default/send_redirects", "0"},
                                    {"ipv4/conf/all/arp_ignore", "0"},
                                    {"ipv4/conf/default/arp_ignore", "0"},
                                    {"ipv4/conf/all/route_localnet", "0"},
                                    {"ipv4/conf/default/route_localnet", "0"},
                                    {"ipv4/icmp_ratemask", "0"}}) {
    SKIFF_RETURN_IF_ERROR(inside_.SetSysctl(name, value));
  }
  if (LayoutOf(IpFamily::kIpv6) == nullptr) {
    inside_.SetSysctl("ipv6/conf/default/disable_ipv6", "1").IgnoreError();  // IPv6 is optional.
    return absl::OkStatus();
  }
  // Links get no generated link-local address, which would wait for duplicate address detection.
  for (const auto& [name, value] : {std::pair{"ipv6/conf/default/addr_gen_mode", "1"},
                                    {"ipv6/conf/default/accept_ra", "0"},
                                    {"ipv6/conf/default/disable_ipv6", "0"},
                                    {"ipv6/conf/lo/disable_ipv6", "0"},
                                    {"ipv6/conf/all/forwarding", "1"},
                                    {"ipv6/icmp/ratelimit", "0"}}) {
    SKIFF_RETURN_IF_ERROR(inside_.SetSysctl(name, value));
  }
  return absl::OkStatus();
}

absl::Status NodeNamespace::EnsureUplink() {
  absl::StatusOr<Link> outer = host_routing_.GetLink(name_);
  absl::StatusOr<Link> inner = inside_routing_.GetLink(kUplinkName);
  if (!outer.ok() || !inner.ok()) {
    if (outer.ok() && outer->kind != "veth") {
      return absl::AlreadyExistsError(
          absl::StrCat("the link name ", name_, " belongs to another link: delete it (ip link del ",
                       name_, ")"));
    }
    // One end without the other is left from an earlier namespace or an earlier host.
    SKIFF_RETURN_IF_ERROR(host_routing_.DeleteLink(name_));
    SKIFF_RETURN_IF_ERROR(inside_routing_.DeleteLink(kUplinkName));
    if (inner.ok()) SKIFF_RETURN_IF_ERROR(inside_routing_.DeleteLink(kVxlanName));
    SKIFF_RETURN_IF_ERROR(host_routing_.AddVeth({name_, MacFor(link_layout().host_address())},
                                                {kUplinkName, MacFor(link_layout().router())},
                                                inside_, mtu_));
    outer = host_routing_.GetLink(name_);
    inner = inside_routing_.GetLink(kUplinkName);
  }
  SKIFF_RETURN_IF_ERROR(outer.status());
  SKIFF_RETURN_IF_ERROR(inner.status());
  host_link_ = outer->index;
  uplink_ = inner->index;
  return absl::OkStatus();
}

absl::Status NodeNamespace::ConfigureInside(const NodeLayout& layout) {
  Rtnetlink& routing = inside_routing_;
  SKIFF_RETURN_IF_ERROR(routing.SetUp(kLoopbackIndex));
  SKIFF_RETURN_IF_ERROR(routing.SetAddress(kLoopbackIndex, layout.router()));
  SKIFF_RETURN_IF_ERROR(
      inside_.SetSysctl(absl::StrCat("ipv4/conf/", kUplinkName, "/rp_filter"), "0"));
  SKIFF_RETURN_IF_ERROR(routing.SetUp(uplink_, mtu_));
  const Ip gateway = layout.is_v6() ? HostLinkLocal() : layout.host_address();
  if (layout.is_v6()) {
    SKIFF_RETURN_IF_ERROR(routing.SetAddress(uplink_, RouterLinkLocal()));
    SKIFF_RETURN_IF_ERROR(
        routing.SetNeighbour(uplink_, gateway, MacFor(link_layout().host_address())));
  }
  SKIFF_RETURN_IF_ERROR(routing.SetRoute({.destination = layout.pods}));
  SKIFF_RETURN_IF_ERROR(routing.SetRoute(
      {IpPrefix::Of(layout.host_address()), uplink_, layout.is_v6() ? gateway : Ip()}));
  SKIFF_RETURN_IF_ERROR(
      routing.SetRoute({IpPrefix::Of(layout.returning_address()), uplink_, gateway}));
  return routing.SetRoute({IpPrefix::All(layout.family()), uplink_, gateway});
}

std::vector<NodeNamespace::Sysctl> NodeNamespace::HostSysctls() const {
  std::vector<Sysctl> all;
  if (LayoutOf(IpFamily::kIpv4) != nullptr) {
    // Replies to egress traffic and requests to node ports arrive on the host's other links.
    all.push_back({"ipv4/ip_forward", "1"});
    // route_localnet lets connections to 127.0.0.1:NODEPORT leave through this link. It exposes
    // nothing: the namespace at the other end forwards no packet to a loopback address.
    for (const auto& [name, value] :
         {std::pair{"forwarding", "1"}, {"rp_filter", "2"}, {"route_localnet", "1"}}) {
      all.push_back({absl::StrCat("ipv4/conf/", name_, "/", name), value});
    }
  }
  if (LayoutOf(IpFamily::kIpv6) != nullptr) {
    for (std::string& name : AcceptRaSettingsToRaise(host_)) all.push_back({std::move(name), "2"});
    all.push_back({"ipv6/conf/all/forwarding", "1"});
    for (const auto& [name, value] :
         {std::pair{"accept_ra", "0"}, {"addr_gen_mode", "1"}, {"disable_ipv6", "0"}}) {
      all.push_back({absl::StrCat("ipv6/conf/", name_, "/", name), value});
    }
  }
  return all;
}

absl::Status NodeNamespace::ConfigureHost(const NodeLayout& layout) {
  SKIFF_RETURN_IF_ERROR(host_routing_.SetAddress(host_link_, layout.host_address()));
  SKIFF_RETURN_IF_ERROR(host_routing_.SetUp(host_link_, mtu_));
  const Ip gateway = layout.is_v6() ? RouterLinkLocal() : layout.router();
  if (layout.is_v6()) {
    SKIFF_RETURN_IF_ERROR(host_routing_.SetAddress(host_link_, HostLinkLocal()));
    SKIFF_RETURN_IF_ERROR(
        host_routing_.SetNeighbour(host_link_, gateway, MacFor(link_layout().router())));
  }
  // With the link's index as the metric, routes of several nodes coexist and the oldest is used.
  Route route{layout.pods, host_link_, gateway, layout.host_address(),
              static_cast<uint32_t>(host_link_)};
  SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  route.destination = layout.services;
  if (!unrouted_services_.contains(layout.family())) {
    SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  }
  route.table = mark();
  SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  return host_routing_.SetMarkRule(mark(), layout.family());
}

absl::Status NodeNamespace::Reconcile() {
  SKIFF_RETURN_IF_ERROR(EnsureUplink());
  for (const NodeLayout& layout : layouts_) SKIFF_RETURN_IF_ERROR(ConfigureInside(layout));
  if (LayoutOf(IpFamily::kIpv6) == nullptr) {
    host_.SetSysctl(absl::StrCat("ipv6/conf/", name_, "/disable_ipv6"), "1").IgnoreError();
  } else {
    // The link has no IPv6 settings while its MTU is too small.
    SKIFF_RETURN_IF_ERROR(host_routing_.SetUp(host_link_, mtu_));
  }
  for (const auto& [name, value] : HostSysctls()) {
    SKIFF_RETURN_IF_ERROR(host_.SetSysctl(name, value));
  }
  for (const NodeLayout& layout : layouts_) SKIFF_RETURN_IF_ERROR(ConfigureHost(layout));
  return absl::OkStatus();
}

absl::Status NodeNamespace::Remove() {
  // The namespace ends some time after its last reference; the VNI and the port must be free now.
  absl::Status result = inside_routing_.DeleteLink(kVxlanName);
  result.Update(RemoveByName(name_, host_, &host_routing_));
  return result;
}

}  // namespace skiff::network
