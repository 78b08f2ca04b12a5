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
#include "base/status.h"
#include "network/host_inspection.h"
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
  }
  result.Update(routing->DeleteMarkRule(MarkOf(name)));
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
  std::filesystem::create_directories(state_dir, error);
  if (error) return ErrnoStatus(error.value(), state_dir);
  const std::string path = OwnerPath(name);
  UniqueFd lock(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!lock.valid() || flock(lock.get(), LOCK_SH) != 0 ||
      write(lock.get(), state_dir.data(), state_dir.size()) < 0) {
    return ErrnoStatus(errno, absl::StrCat("write ", path));
  }
  return lock;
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

NodeNamespace::NodeNamespace(NodeLayout layout, NetworkNamespace host, NetworkNamespace inside,
                             Rtnetlink host_routing, Rtnetlink inside_routing)
    : layout_(std::move(layout)),
      name_(NamespaceName(layout_.state_dir)),
      host_(std::move(host)),
      inside_(std::move(inside)),
      host_routing_(std::move(host_routing)),
      inside_routing_(std::move(inside_routing)) {}

absl::StatusOr<std::unique_ptr<NodeNamespace>> NodeNamespace::Open(NodeLayout layout) {
  if (layout.pods.length < 16 || layout.pods.length > 30) {
    return absl::InvalidArgumentError(absl::StrCat(
        "subnet \"", layout.pods.ToString(), "\": a node's pod subnet has a length of 16 to 30"));
  }
  if (const auto on_host = std::exchange(layout.on_host, nullptr)) {
    absl::StatusOr<std::unique_ptr<NodeNamespace>> opened;
    SKIFF_RETURN_IF_ERROR(on_host([&] { return (opened = Open(layout)).status(); }));
    return opened;
  }
  SKIFF_ASSIGN_OR_RETURN(NetworkNamespace host, NetworkNamespace::Current());
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink host_routing, Rtnetlink::Open(host));
  RemoveAbandonedNamespaces(host, &host_routing);
  const std::string name = NamespaceName(layout.state_dir);
  SKIFF_ASSIGN_OR_RETURN(UniqueFd owner_lock, ClaimName(name, layout.state_dir));
  bool created = false;
  SKIFF_ASSIGN_OR_RETURN(NetworkNamespace inside,
                         NetworkNamespace::OpenPinned(PinPath(name), &created));
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink inside_routing, Rtnetlink::Open(inside));
  std::unique_ptr<NodeNamespace> out(new NodeNamespace(std::move(layout), std::move(host),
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

void NodeNamespace::SetUnderlay(uint32_t underlay, std::optional<Subnet> direct_subnet) {
  layout_.underlay = underlay;
  layout_.direct_subnet = direct_subnet;
}

absl::Status NodeNamespace::InspectHost() {
  SKIFF_ASSIGN_OR_RETURN(const HostNetwork found, HostNetwork::Read(&host_routing_));
  const auto holder = found.LinkWith(layout_.host_address());
  if (created_ && holder.ok() && holder->name != name_ &&
      absl::StartsWith(holder->name, kHostLinkPrefix)) {
    std::string other = holder->name;
    std::getline(std::ifstream(OwnerPath(holder->name)), other, '\0');
    return absl::AlreadyExistsError(absl::StrCat(
        "the pod subnet ", layout_.pods.ToString(), " of node ", layout_.node_name,
        " is in use on this machine by the node at ", other,
        "; stop that cluster with its pods, or create this one with another --cluster-cidr"));
  }
  if (layout_.underlay != 0) SKIFF_RETURN_IF_ERROR(found.LinkWith(layout_.underlay).status());
  mtu_ = found.PodMtu(layout_.underlay).value_or(kEthernetMtu);
  // A route to the Service range must not cut the host off from addresses that it uses.
  if (const std::string use = found.ForeignUseOf(layout_.services); !use.empty()) {
    route_services_ = false;
    warnings_.push_back(absl::StrCat("the Service range ", layout_.services.ToString(),
                                     " overlaps ", use,
                                     ", so only pods reach ClusterIPs; to reach "
                                     "them from the host, create the cluster with --service-cidr"));
  } else if (layout_.primary) {
    service_range_sharers_ = found.OtherNodesRouting(layout_.services, name_);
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
  inside_.SetSysctl("ipv6/conf/default/disable_ipv6", "1").IgnoreError();  // IPv6 is optional.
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
    SKIFF_RETURN_IF_ERROR(host_routing_.AddVeth({name_, MacFor(layout_.host_address())},
                                                {kUplinkName, MacFor(layout_.router())}, inside_,
                                                mtu_));
    outer = host_routing_.GetLink(name_);
    inner = inside_routing_.GetLink(kUplinkName);
  }
  SKIFF_RETURN_IF_ERROR(outer.status());
  SKIFF_RETURN_IF_ERROR(inner.status());
  host_link_ = outer->index;
  uplink_ = inner->index;
  return absl::OkStatus();
}

absl::Status NodeNamespace::ConfigureInside() {
  Rtnetlink& routing = inside_routing_;
  SKIFF_RETURN_IF_ERROR(routing.SetUp(kLoopbackIndex));
  SKIFF_RETURN_IF_ERROR(routing.SetAddress(kLoopbackIndex, layout_.router()));
  SKIFF_RETURN_IF_ERROR(
      inside_.SetSysctl(absl::StrCat("ipv4/conf/", kUplinkName, "/rp_filter"), "0"));
  SKIFF_RETURN_IF_ERROR(routing.SetUp(uplink_, mtu_));
  SKIFF_RETURN_IF_ERROR(routing.SetRoute({.destination = layout_.pods}));
  SKIFF_RETURN_IF_ERROR(
      routing.SetRoute({.destination = {layout_.host_address(), 32}, .link = uplink_}));
  SKIFF_RETURN_IF_ERROR(routing.SetRoute({.destination = {layout_.returning_address(), 32},
                                          .link = uplink_,
                                          .gateway = layout_.host_address()}));
  return routing.SetRoute({.link = uplink_, .gateway = layout_.host_address()});
}

std::vector<NodeNamespace::Sysctl> NodeNamespace::HostSysctls() const {
  // Replies to egress traffic and requests to node ports arrive on the host's other links.
  std::vector<Sysctl> all = {{"ipv4/ip_forward", "1"}};
  // route_localnet lets connections to 127.0.0.1:NODEPORT leave through this link. It exposes
  // nothing: the namespace at the other end forwards no packet to a loopback address.
  for (const auto& [name, value] :
       {std::pair{"forwarding", "1"}, {"rp_filter", "2"}, {"route_localnet", "1"}}) {
    all.push_back({absl::StrCat("ipv4/conf/", name_, "/", name), value});
  }
  return all;
}

absl::Status NodeNamespace::ConfigureHost() {
  for (const auto& [name, value] : HostSysctls()) {
    SKIFF_RETURN_IF_ERROR(host_.SetSysctl(name, value));
  }
  host_.SetSysctl(absl::StrCat("ipv6/conf/", name_, "/disable_ipv6"), "1").IgnoreError();
  SKIFF_RETURN_IF_ERROR(host_routing_.SetAddress(host_link_, layout_.host_address()));
  SKIFF_RETURN_IF_ERROR(host_routing_.SetUp(host_link_, mtu_));
  // With the link's index as the metric, routes of several nodes coexist and the oldest is used.
  Route route{layout_.pods, host_link_, layout_.router(), layout_.host_address(),
              static_cast<uint32_t>(host_link_)};
  SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  route.destination = layout_.services;
  if (route_services_) SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  route.table = mark();
  SKIFF_RETURN_IF_ERROR(host_routing_.SetRoute(route));
  return host_routing_.SetMarkRule(mark());
}

absl::Status NodeNamespace::Reconcile() {
  SKIFF_RETURN_IF_ERROR(EnsureUplink());
  SKIFF_RETURN_IF_ERROR(ConfigureInside());
  return ConfigureHost();
}

absl::Status NodeNamespace::Remove() {
  // The namespace ends some time after its last reference; the VNI and the port must be free now.
  absl::Status result = inside_routing_.DeleteLink(kVxlanName);
  result.Update(RemoveByName(name_, host_, &host_routing_));
  return result;
}

}  // namespace skiff::network
