#include "worker/machine.h"

#include <sys/socket.h>

#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/egress.h"
#include "api/node_network.h"
#include "api/system_objects.h"
#include "base/fnv1a.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "network/host_inspection.h"
#include "network/host_ipv6.h"
#include "network/kernel/socket_mark.h"
#include "network/vxlan/direct_routes.h"
#include "runtime/linux/cgroup.h"
#include "worker/leftovers.h"
#include "worker/pod_subnet.h"

namespace skiff::worker {
namespace {

constexpr char kApiService[] = "default/kubernetes";
constexpr char kDnsService[] = "kube-system/kube-dns";
constexpr uint16_t kDnsListenPort = 53;

// The file in a node's state directory that holds the subnets with which its network was set up.
std::string SubnetFile(const std::string& state_dir) { return state_dir + "/pod-subnet"; }

std::vector<IpPrefix> ReadSubnets(const std::string& state_dir) {
  std::string text;
  std::ifstream(SubnetFile(state_dir)) >> text;
  return IpPrefix::ParseList(text).value_or(std::vector<IpPrefix>());
}

// Removes a network that was set up with subnets that the node has lost.
absl::Status RemoveNetworkOf(std::vector<network::NodeLayout> layouts,
                             const std::vector<IpPrefix>& lost) {
  for (network::NodeLayout& layout : layouts) {
    for (const IpPrefix& subnet : lost) {
      if (subnet.family() == layout.family()) layout.pods = subnet;
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const auto node, network::NodeNamespace::Open(std::move(layouts)));
  SKIFF_ASSIGN_OR_RETURN(const auto pods, network::PodLinks::Open(node.get()));
  SKIFF_RETURN_IF_ERROR(pods->Remove());
  return node->Remove();
}

absl::Status CheckRangeIsFree(const IpPrefix& range) {
  SKIFF_ASSIGN_OR_RETURN(const auto host, network::HostNetwork::Read(range.base.is_v6()));
  const std::string use = host.ForeignUseOf(range);
  if (use.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the pod range ", range.ToString(), " overlaps ", use,
                   "; create the cluster with another --cluster-cidr"));
}

// Direct routing only speeds traffic up, so a node that cannot use it starts with the overlay.
absl::Status ChooseDirectSubnet(const Logger& logger, network::NodeLayout* layout) {
  if (layout->is_v6() || layout->underlay.is_v6()) {
    if (layout->primary) {
      logger.Warning(
          "%s pods use the overlay, because direct routing is for IPv4 pods on an IPv4 network",
          FamilyName(layout->family()));
    }
    return absl::OkStatus();
  }
  if (layout->has_underlay()) {
    SKIFF_ASSIGN_OR_RETURN(layout->direct_subnet, network::LinkSubnetOf(layout->underlay));
  }
  if (!layout->direct_subnet && layout->primary) {
    logger.Warning(
        "direct routing is not used: this node has no address in a subnet that it shares with "
        "other machines; give one with --listen or --node-ip");
  }
  return absl::OkStatus();
}

// Gives each layout its subnet among those that the node has leased.
absl::Status AssignSubnets(const std::vector<IpPrefix>& leased,
                           std::vector<network::NodeLayout>* layouts) {
  for (size_t i = 0; i < layouts->size(); ++i) {
    network::NodeLayout& layout = (*layouts)[i];
    if (layout.cluster_pods.length == 0 && !leased.empty() && !leased[0].base.is_v6()) {
      layout.cluster_pods = IpPrefix(leased[0].base, 16);
    }
    if (i >= leased.size() || !layout.cluster_pods.Contains(leased[i].base)) {
      return absl::FailedPreconditionError(
          absl::StrCat("option cluster_cidr: node ", layout.node_name, " has the pod subnet ",
                       IpPrefix::FormatList(leased), " outside ", layout.cluster_pods.ToString(),
                       "; the range is fixed when a cluster is created"));
    }
    layout.pods = leased[i];
  }
  return absl::OkStatus();
}

void SetHostIps(const std::vector<network::NodeLayout>& layouts, node::NodeOptions* kubelet) {
  kubelet->host_ip = layouts[0].node_address().ToString();
  if (layouts.size() > 1) kubelet->secondary_host_ip = layouts[1].node_address().ToString();
}

// Without root, a node has the machine's addresses, which pods on the host's network share.
void SetRootlessHostIps(const api::ClusterNetwork& cluster, node::NodeOptions* kubelet) {
  const auto host = network::HostNetwork::Read(cluster.HasIpv6());
  const auto address_of = [&](bool ipv6) -> std::string {
    const Ip address =
        host.ok() ? host->MainAddress(ipv6 ? IpFamily::kIpv6 : IpFamily::kIpv4) : Ip();
    if (!address.IsUnspecified()) return address.ToString();
    return ipv6 ? "::1" : "127.0.0.1";
  };
  kubelet->host_ip = address_of(cluster.IsIpv6Primary());
  if (cluster.IsDualStack()) kubelet->secondary_host_ip = address_of(!cluster.IsIpv6Primary());
}

void WarnAboutFirewall(const std::vector<network::NodeLayout>& layouts, const Logger& logger) {
  std::set<std::string> reported;  // A chain of the family inet is found twice.
  for (const network::NodeLayout& layout : layouts) {
    for (const network::NetworkFinding& finding : network::CheckFirewall(layout.family())) {
      if (finding.ok || !reported.insert(finding.detail).second) continue;
      logger.Warning("%s; to allow it: %s", finding.detail, finding.remedy);
    }
  }
}

}  // namespace

Ip UnderlayAddressFor(const std::string& host, const api::ClusterNetwork& cluster) {
  const Ip address = Ip::Parse(host).value_or(Ip());
  if (host.empty() || host == "localhost" || address.IsLoopback()) return {};
  const auto machine = network::HostNetwork::Read(cluster.HasIpv6());
  if (!machine.ok()) return {};
  if (machine->LinkWith(address).ok()) return address;
  const Ip ipv4 = machine->MainAddress();
  const Ip ipv6 = machine->MainAddress(IpFamily::kIpv6);
  if (ipv6.IsUnspecified()) return ipv4;
  // Workers join through an address of the primary family.
  return cluster.IsIpv6Primary() || ipv4.IsUnspecified() ? ipv6 : ipv4;
}

std::unique_ptr<network::AddressWatch> WatchServerAddress(const std::string& host,
                                                          const api::ClusterNetwork& cluster,
                                                          Logger logger) {
  const Ip address = UnderlayAddressFor(host, cluster);
  if (address.IsUnspecified()) return nullptr;
  auto watch = network::AddressWatch::Start(address.family(), [address, logger,
                                                               had = true]() mutable {
    const bool has = network::MachineHasAddress(address);
    if (std::exchange(had, has) == has) return true;
    if (has) {
      logger.Warning("the server's address %s is back", address.ToString());
    } else {
      logger.Error(
          "this machine no longer has the server's address %s, so other machines cannot reach the "
          "server or its pods there; restore the address, because a running server cannot move",
          address.ToString());
    }
    return true;
  });
  if (watch.ok()) return *std::move(watch);
  logger.Warning("cannot watch the server's address: %s", watch.status().message());
  return nullptr;
}

Machine::Machine(MachineOptions options)
    : options_(std::move(options)),
      dns_({.domain = options_.network.domain}, options_.client, &network_loop_,
           Logger(options_.sink, "dns")) {}

Machine::~Machine() { Stop(/*remove=*/false).IgnoreError(); }

absl::Status Machine::AddNode(node::NodeOptions* kubelet) {
  const int index = static_cast<int>(nodes_.size());
  if (options_.network.HasIpv6()) SKIFF_RETURN_IF_ERROR(network::CheckIpv6IsEnabled());
  NodeParts& parts = nodes_.emplace_back();
  if (Rootless() && index == 0) {
    rootless_ = std::make_unique<RootlessHost>(
        options_.data_dir, kubelet->default_runtime == "linux" && options_.underlay.IsUnspecified(),
        options_.network.HasIpv6());
    rootless_->ReportLimits(kubelet->name, options_.client, options_.kubelet_loop,
                            Logger(options_.sink, "rootless"));
  }
  SKIFF_RETURN_IF_ERROR(OpenRuntimes(index, *kubelet, &parts));
  kubelet->runtimes["linux"] = parts.containers.get();
  kubelet->runtimes["process"] = parts.processes.get();
  kubelet->cgroup = parts.cgroup;
  kubelet->missing_features = parts.containers->MissingFeatures();
  if (rootless_ != nullptr) {
    for (MissingFeature& one : rootless_->MissingFeatures()) {
      kubelet->missing_features.push_back(std::move(one));
    }
    SetRootlessHostIps(options_.network, kubelet);
    if (rootless_->network() == nullptr) return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const Layouts layouts, Register(index, kubelet));
  SKIFF_RETURN_IF_ERROR(OpenNetwork(index, layouts, &parts));
  SKIFF_RETURN_IF_ERROR(ServeDns(parts.network.get()));
  parts.network->AwaitServices();
  kubelet->networks["linux"] = parts.egress.get();
  if (rootless_ != nullptr) return absl::OkStatus();
  SetHostIps(layouts, kubelet);
  if (index != 0) return absl::OkStatus();
  network_loop_.Post(
      [this, node = network::ingress::IngressNode{
                 kubelet->name, kubelet->host_ip, kubelet->state_dir, options_.network.domain,
                 options_.network.HasIpv6(),
                 std::bind_front(&network::NodeNetwork::GateOfService, parts.network.get())}] {
        ingress_ = std::make_unique<network::ingress::IngressController>(
            node, options_.client, &network_loop_, Logger(options_.sink, "ingress"));
      });
  WarnAboutFirewall(layouts, Logger(options_.sink, "network"));
  return absl::OkStatus();
}

absl::Status Machine::OpenRuntimes(int index, const node::NodeOptions& kubelet, NodeParts* parts) {
  runtime::SandboxOptions sandbox;
  sandbox.instance = absl::StrCat(CgroupPrefixOf(options_.data_dir), index);
  sandbox.loop = options_.kubelet_loop;
  sandbox.pool = &deleters_;
  sandbox.logger = Logger(options_.sink, kubelet.name);
  sandbox.state_dir = kubelet.state_dir + "/linux";
  sandbox.images = options_.images;
  sandbox.pod_max_pids = options_.pod_max_pids;
  sandbox.log_max_bytes = kubelet.log_max_bytes;
  sandbox.log_max_files = kubelet.log_max_files;
  if (rootless_ != nullptr) {
    sandbox.user_namespace = rootless_->user_namespace();
    sandbox.pod_network = rootless_->network() != nullptr;
    sandbox.process_env = options_.process_env;
  }
  SKIFF_ASSIGN_OR_RETURN(parts->containers, runtime::SandboxRuntime::Open(sandbox));
  sandbox.state_dir = kubelet.state_dir + "/process";
  sandbox.images = nullptr;
  SKIFF_ASSIGN_OR_RETURN(parts->processes, runtime::SandboxRuntime::Open(sandbox));
  parts->cgroup = "skiff/" + sandbox.instance;
  return absl::OkStatus();
}

// Chooses the machine's address in the other family and the subnet for direct routing, and
// publishes that subnet with the underlay address and the machine's public addresses.
absl::Status Machine::DescribeUnderlay(Layouts* layouts, node::NodeOptions* kubelet) const {
  SKIFF_ASSIGN_OR_RETURN(kubelet->annotations[api::kPublicAddressesAnnotation],
                         network::egress::DescribePublicAddresses());
  kubelet->annotations[api::kDirectRoutingAnnotation] = "";
  for (network::NodeLayout& layout : *layouts) {
    kubelet->annotations[api::kUnderlayAddressAnnotation] =
        layout.has_underlay() ? layout.underlay.ToString() : "";
    if (layout.has_underlay() && layout.underlay.family() != layout.family()) {
      SKIFF_ASSIGN_OR_RETURN(const auto host, network::HostNetwork::Read(/*with_ipv6=*/true));
      layout.other_address = host.MainAddress(layout.family(), layout.underlay);
    }
    if (!options_.direct_routing) continue;
    SKIFF_RETURN_IF_ERROR(ChooseDirectSubnet(Logger(options_.sink, "network"), &layout));
    if (layout.direct_subnet) {
      kubelet->annotations[api::kDirectRoutingAnnotation] = layout.direct_subnet->ToString();
    }
  }
  return absl::OkStatus();
}

absl::Status Machine::MoveTo(const Ip& underlay, node::NodeOptions* kubelet) {
  network::NodeNetwork& node_network = *nodes_.at(0).network;
  Layouts layouts;
  for (const network::NodeLayout& layout : node_network.node().layouts()) {
    layouts.push_back({.pods = layout.pods, .underlay = underlay});
  }
  SKIFF_RETURN_IF_ERROR(DescribeUnderlay(&layouts, kubelet));
  node_network.SetUnderlay(layouts);
  SetHostIps(layouts, kubelet);
  RunOnLoop(&network_loop_, [&] { ingress_->SetNodeAddress(kubelet->host_ip); });
  return absl::OkStatus();
}

// The layouts have their families, but no pod subnets yet.
absl::StatusOr<Machine::Layouts> Machine::PlanLayouts(int index,
                                                      const node::NodeOptions& kubelet) const {
  network::NodeLayout layout{.node_name = kubelet.name,
                             .state_dir = kubelet.state_dir,
                             .underlay = options_.underlay,
                             .primary = index == 0,
                             .ipv6_routed = options_.ipv6_routed};
  if (rootless_ != nullptr) {
    layout.underlay = Ip();
    layout.ipv6_routed = false;  // The carrier takes only its own link's addresses.
    layout.on_host = [host = rootless_->network()](auto work) { return host->Run(work); };
  }
  SKIFF_ASSIGN_OR_RETURN(const auto services, IpPrefix::ParseList(options_.network.service_cidr));
  SKIFF_ASSIGN_OR_RETURN(const auto pods, IpPrefix::ParseList(options_.network.cluster_cidr));
  Layouts layouts(services.size(), layout);
  for (size_t i = 0; i < layouts.size(); ++i) {
    layouts[i].services = services[i];
    layouts[i].pods = IpPrefix::All(services[i].family());
    if (i < pods.size()) layouts[i].cluster_pods = pods[i];
  }
  return layouts;
}

absl::StatusOr<Machine::Layouts> Machine::Register(int index, node::NodeOptions* kubelet) {
  SKIFF_ASSIGN_OR_RETURN(Layouts layouts, PlanLayouts(index, *kubelet));
  std::vector<IpPrefix> previous = ReadSubnets(kubelet->state_dir);
  std::vector<IpPrefix> preferred = previous;
  if (preferred.empty() && options_.preferred_range) {
    preferred.emplace_back(Subnet{options_.preferred_range->base + (index << 8), 24});
    // Version 0.1 used that subnet without recording it.
    if (access((kubelet->state_dir + "/leases").c_str(), F_OK) == 0) previous = preferred;
  }
  for (const network::NodeLayout& layout : layouts) {
    if (layout.cluster_pods.length == 0 || !previous.empty()) continue;
    SKIFF_RETURN_IF_ERROR(CheckRangeIsFree(layout.cluster_pods));
  }

  kubelet->labels[api::kPodNetworkLabel] = api::kPodNetworkLabelValue;
  SKIFF_RETURN_IF_ERROR(DescribeUnderlay(&layouts, kubelet));
  auto& annotations = kubelet->annotations;
  if (!preferred.empty()) {
    annotations[api::kPreferredPodCidrAnnotation] = IpPrefix::FormatList(preferred);
  }
  corev1::Node node;
  node.mutable_metadata()->set_name(kubelet->name);
  node::DescribeMachine(*kubelet, network_loop_.clock().Now(), &node);
  node.mutable_status()->clear_addresses();  // The kubelet reports them once it has a network.
  SKIFF_ASSIGN_OR_RETURN(const std::vector<IpPrefix> leased,
                         LeasePodSubnets(node, previous, options_.client, &network_loop_));
  const std::string text = IpPrefix::FormatList(leased);
  annotations[api::kPreferredPodCidrAnnotation] = text;
  SKIFF_RETURN_IF_ERROR(AssignSubnets(leased, &layouts));

  if (previous == leased) return layouts;
  for (const network::NodeLayout& layout : layouts) {
    // A range that this machine has chosen itself is the best that it has.
    if (options_.preferred_range && layout.pods.Overlaps(*options_.preferred_range)) continue;
    SKIFF_RETURN_IF_ERROR(CheckRangeIsFree(layout.pods));
  }
  if (!previous.empty()) SKIFF_RETURN_IF_ERROR(RemoveNetworkOf(layouts, previous));
  if (!(std::ofstream(SubnetFile(kubelet->state_dir)) << text << std::flush)) {
    return ErrnoStatus(errno, absl::StrCat("write ", SubnetFile(kubelet->state_dir)));
  }
  return layouts;
}

absl::Status Machine::OpenNetwork(int index, const Layouts& layouts, NodeParts* parts) {
  const Logger logger(options_.sink, layouts[0].node_name);
  SKIFF_RETURN_IF_ERROR(network::RemoveLegacyBridge(
      absl::StrFormat("s%05xn%d", Fnv1a(options_.data_dir) & 0xfffff, index)));
  SKIFF_ASSIGN_OR_RETURN(
      parts->network, network::NodeNetwork::Open(layouts, options_.client, &network_loop_, logger));
  SKIFF_ASSIGN_OR_RETURN(parts->egress, network::egress::EgressNetwork::Open(
                                            parts->network.get(), options_.network.domain,
                                            options_.client, &network_loop_, logger));
  // Running pods may be attached to a bridge of version 0.1, or to a namespace that has ended.
  network::PodLinks* const links = parts->network->pods();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::PodState> pods, parts->containers->List());
  for (const runtime::PodState& pod : pods) {
    // The kubelet connects a pod before its first container, and knows its egress rules by then.
    if (!pod.alive || pod.containers.empty() || !links->HasLease(pod.uid)) continue;
    if (const auto attached = links->Attach(pod.uid, pod.head_pid); !attached.ok()) {
      logger.Error("cannot reconnect pod %s: %s", pod.uid, attached.status().message());
    }
  }
  if (rootless_ != nullptr) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const runtime::Cgroups cgroups, runtime::Cgroups::Detect());
  absl::Status marked = cgroups.MakeBare(parts->cgroup);
  if (marked.ok()) {
    marked = network::MarkSocketsOfCgroup(cgroups.V2(parts->cgroup), parts->network->node().mark());
  }
  if (!marked.ok()) {
    logger.Warning("hostNetwork and process pods reach the ClusterIPs that the host reaches: %s",
                   marked.message());
  }
  return absl::OkStatus();
}

absl::Status Machine::ServeDns(network::NodeNetwork* network) {
  // Like the Service `kubernetes`, that of cluster DNS has the primary family only.
  const IpFamily family = network->node().layout().family();
  SKIFF_ASSIGN_OR_RETURN(UniqueFd udp,
                         network->BindForService(kDnsService, family, SOCK_DGRAM, kDnsListenPort));
  SKIFF_ASSIGN_OR_RETURN(UniqueFd tcp,
                         network->BindForService(kDnsService, family, SOCK_STREAM, kDnsListenPort));
  absl::Status status;
  RunOnLoop(&network_loop_, [&] { status = dns_.Serve(std::move(udp), std::move(tcp)); });
  return status;
}

absl::StatusOr<std::vector<UniqueFd>> Machine::BindApi() {
  std::vector<UniqueFd> sockets;
  for (const NodeParts& parts : nodes_) {
    if (parts.network == nullptr) continue;
    SKIFF_ASSIGN_OR_RETURN(
        sockets.emplace_back(),
        parts.network->BindForService(kApiService, parts.network->node().layout().family(),
                                      SOCK_STREAM, api::kApiServicePort));
  }
  return sockets;
}

void Machine::RouteApi(network::Backend server) {
  for (const NodeParts& parts : nodes_) parts.network->RouteService(kApiService, server);
}

bool Machine::HasPods() const {
  for (const NodeParts& parts : nodes_) {
    for (runtime::SandboxRuntime* runtime : {parts.containers.get(), parts.processes.get()}) {
      if (runtime == nullptr) continue;
      const auto pods = runtime->List();
      if (!pods.ok() ||
          std::any_of(pods->begin(), pods->end(), [](auto& pod) { return pod.alive; })) {
        return true;
      }
    }
  }
  return false;
}

absl::Status Machine::Stop(bool remove) {
  RunOnLoop(&network_loop_, [this] { dns_.Stop(); });
  RunOnLoop(&network_loop_, [this] { ingress_.reset(); });
  // With an underlay, the network also carries node ports to the pods of other machines.
  remove = remove || (options_.underlay.IsUnspecified() && !HasPods());
  absl::Status result;
  for (NodeParts& parts : nodes_) {
    parts.egress.reset();
    if (parts.network != nullptr) result.Update(parts.network->Stop(/*remove=*/false));
  }
  for (NodeParts& parts : nodes_) {
    if (parts.network != nullptr && remove) result.Update(parts.network->Stop(/*remove=*/true));
  }
  nodes_.clear();
  if (rootless_ != nullptr && rootless_->network() != nullptr && remove) {
    rootless_->network()->Remove();
  }
  rootless_.reset();
  network_loop_.Stop();
  return result;
}

}  // namespace skiff::worker
