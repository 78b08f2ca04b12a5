#include "worker/machine.h"

#include <sys/socket.h>

#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/node_network.h"
#include "api/system_objects.h"
#include "base/fnv1a.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "network/host_inspection.h"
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

// The file in a node's state directory that holds the subnet with which its network was set up.
std::string SubnetFile(const std::string& state_dir) { return state_dir + "/pod-subnet"; }

std::optional<Subnet> ReadSubnet(const std::string& state_dir) {
  std::string text;
  std::ifstream(SubnetFile(state_dir)) >> text;
  const absl::StatusOr<Subnet> subnet = Subnet::Parse(text);
  return subnet.ok() ? std::optional(*subnet) : std::nullopt;
}

// Removes a network that was set up with a subnet that the node has lost.
absl::Status RemoveNetworkOf(network::NodeLayout layout, const Subnet& lost) {
  layout.pods = lost;
  SKIFF_ASSIGN_OR_RETURN(const auto node, network::NodeNamespace::Open(std::move(layout)));
  SKIFF_ASSIGN_OR_RETURN(const auto pods, network::PodLinks::Open(node.get()));
  SKIFF_RETURN_IF_ERROR(pods->Remove());
  return node->Remove();
}

absl::Status CheckRangeIsFree(const Subnet& range) {
  SKIFF_ASSIGN_OR_RETURN(const auto host, network::HostNetwork::Read());
  const std::string use = host.ForeignUseOf(range);
  if (use.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the pod range ", range.ToString(), " overlaps ", use,
                   "; create the cluster with another --cluster-cidr"));
}

// Direct routing only speeds traffic up, so a node that cannot use it starts with the overlay.
absl::Status ChooseDirectSubnet(const Logger& logger, network::NodeLayout* layout) {
  if (layout->underlay != 0) {
    SKIFF_ASSIGN_OR_RETURN(layout->direct_subnet, network::LinkSubnetOf(layout->underlay));
  }
  if (!layout->direct_subnet && layout->primary) {
    logger.Warning(
        "direct routing is not used: this node has no address in a subnet that it shares with "
        "other machines; give one with --listen or --node-ip");
  }
  return absl::OkStatus();
}

}  // namespace

uint32_t UnderlayAddressFor(const std::string& host) {
  const uint32_t address = ParseIpv4(host).value_or(0);
  if (host.empty() || host == "localhost" || host == "::1" || kLoopbackSubnet.Contains(address)) {
    return 0;
  }
  const auto machine = network::HostNetwork::Read();
  if (!machine.ok()) return 0;
  return machine->LinkWith(address).ok() ? address : machine->MainAddress();
}

std::unique_ptr<network::AddressWatch> WatchServerAddress(const std::string& host, Logger logger) {
  const uint32_t address = UnderlayAddressFor(host);
  if (address == 0) return nullptr;
  auto watch = network::AddressWatch::Start([address, logger, had = true]() mutable {
    const bool has = network::MachineHasAddress(address);
    if (std::exchange(had, has) == has) return true;
    if (has) {
      logger.Warning("the server's address %s is back", FormatIpv4(address));
    } else {
      logger.Error(
          "this machine no longer has the server's address %s, so other machines cannot reach the "
          "server or its pods there; restore the address, because a running server cannot move",
          FormatIpv4(address));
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
  NodeParts& parts = nodes_.emplace_back();
  if (Rootless() && index == 0) {
    rootless_ = std::make_unique<RootlessHost>(
        options_.data_dir, kubelet->default_runtime == "linux" && options_.underlay == 0);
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
    kubelet->host_ip = RootlessHost::HostAddress();
    if (rootless_->network() == nullptr) return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const network::NodeLayout layout, Register(index, kubelet));
  SKIFF_RETURN_IF_ERROR(OpenNetwork(index, layout, &parts));
  SKIFF_RETURN_IF_ERROR(ServeDns(parts.network.get()));
  parts.network->AwaitServices();
  kubelet->networks["linux"] = parts.network->pods();
  if (rootless_ != nullptr) return absl::OkStatus();
  kubelet->host_ip = FormatIpv4(layout.node_address());
  if (index != 0) return absl::OkStatus();
  network_loop_.Post(
      [this, node = network::ingress::IngressNode{kubelet->name, kubelet->host_ip,
                                                  kubelet->state_dir, options_.network.domain}] {
        ingress_ = std::make_unique<network::ingress::IngressController>(
            node, options_.client, &network_loop_, Logger(options_.sink, "ingress"));
      });
  for (const network::NetworkFinding& finding : network::CheckFirewall()) {
    if (finding.ok) continue;
    Logger(options_.sink, "network").Warning("%s; to allow it: %s", finding.detail, finding.remedy);
  }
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

// Chooses the subnet for direct routing, and publishes it with the underlay address.
absl::Status Machine::DescribeUnderlay(network::NodeLayout* layout,
                                       node::NodeOptions* kubelet) const {
  kubelet->annotations[api::kUnderlayAddressAnnotation] =
      layout->underlay == 0 ? "" : FormatIpv4(layout->underlay);
  if (options_.direct_routing) {
    SKIFF_RETURN_IF_ERROR(ChooseDirectSubnet(Logger(options_.sink, "network"), layout));
  }
  kubelet->annotations[api::kDirectRoutingAnnotation] =
      layout->direct_subnet ? layout->direct_subnet->ToString() : "";
  return absl::OkStatus();
}

absl::Status Machine::MoveTo(uint32_t underlay, node::NodeOptions* kubelet) {
  network::NodeNetwork& node_network = *nodes_.at(0).network;
  network::NodeLayout layout{.pods = node_network.node().layout().pods, .underlay = underlay};
  SKIFF_RETURN_IF_ERROR(DescribeUnderlay(&layout, kubelet));
  node_network.SetUnderlay(underlay, layout.direct_subnet);
  kubelet->host_ip = FormatIpv4(layout.node_address());
  RunOnLoop(&network_loop_, [&] { ingress_->SetNodeAddress(kubelet->host_ip); });
  return absl::OkStatus();
}

absl::StatusOr<network::NodeLayout> Machine::Register(int index, node::NodeOptions* kubelet) {
  network::NodeLayout layout{.node_name = kubelet->name,
                             .state_dir = kubelet->state_dir,
                             .underlay = options_.underlay,
                             .primary = index == 0};
  if (rootless_ != nullptr) {
    layout.underlay = 0;
    layout.on_host = [host = rootless_->network()](auto work) { return host->Run(work); };
  }
  SKIFF_ASSIGN_OR_RETURN(layout.services, Subnet::Parse(options_.network.service_cidr));
  const absl::StatusOr<Subnet> configured = Subnet::Parse(options_.network.cluster_cidr);
  std::optional<Subnet> previous = ReadSubnet(kubelet->state_dir);
  std::optional<Subnet> preferred = previous;
  if (!preferred && options_.preferred_range) {
    preferred = Subnet{options_.preferred_range->base + (index << 8), 24};
    // Version 0.1 used that subnet without recording it.
    if (access((kubelet->state_dir + "/leases").c_str(), F_OK) == 0) previous = preferred;
  }
  if (configured.ok() && !previous) SKIFF_RETURN_IF_ERROR(CheckRangeIsFree(*configured));

  kubelet->labels[api::kPodNetworkLabel] = api::kPodNetworkLabelValue;
  SKIFF_RETURN_IF_ERROR(DescribeUnderlay(&layout, kubelet));
  auto& annotations = kubelet->annotations;
  if (preferred) annotations[api::kPreferredPodCidrAnnotation] = preferred->ToString();
  corev1::Node node;
  node.mutable_metadata()->set_name(kubelet->name);
  node::DescribeMachine(*kubelet, network_loop_.clock().Now(), &node);
  node.mutable_status()->clear_addresses();  // The kubelet reports them once it has a network.
  SKIFF_ASSIGN_OR_RETURN(layout.pods,
                         LeasePodSubnet(node, previous, options_.client, &network_loop_));
  annotations[api::kPreferredPodCidrAnnotation] = layout.pods.ToString();
  layout.cluster_pods = configured.value_or(Subnet{layout.pods.base & 0xffff0000, 16});

  if (configured.ok() && !configured->Contains(layout.pods.base)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "option cluster_cidr: node ", kubelet->name, " has the pod subnet ", layout.pods.ToString(),
        " outside ", configured->ToString(), "; the range is fixed when a cluster is created"));
  }
  if (previous == layout.pods) return layout;
  // A range that this machine has chosen itself is the best that it has.
  if (!options_.preferred_range || !options_.preferred_range->Contains(layout.pods.base)) {
    SKIFF_RETURN_IF_ERROR(CheckRangeIsFree(layout.pods));
  }
  if (previous) SKIFF_RETURN_IF_ERROR(RemoveNetworkOf(layout, *previous));
  if (!(std::ofstream(SubnetFile(kubelet->state_dir)) << layout.pods.ToString() << std::flush)) {
    return ErrnoStatus(errno, absl::StrCat("write ", SubnetFile(kubelet->state_dir)));
  }
  return layout;
}

absl::Status Machine::OpenNetwork(int index, const network::NodeLayout& layout, NodeParts* parts) {
  const Logger logger(options_.sink, layout.node_name);
  SKIFF_RETURN_IF_ERROR(network::RemoveLegacyBridge(
      absl::StrFormat("s%05xn%d", Fnv1a(options_.data_dir) & 0xfffff, index)));
  SKIFF_ASSIGN_OR_RETURN(
      parts->network, network::NodeNetwork::Open(layout, options_.client, &network_loop_, logger));
  // Running pods may be attached to a bridge of version 0.1, or to a namespace that has ended.
  network::PodLinks* const links = parts->network->pods();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::PodState> pods, parts->containers->List());
  for (const runtime::PodState& pod : pods) {
    if (!pod.alive || !links->HasLease(pod.uid)) continue;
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
  SKIFF_ASSIGN_OR_RETURN(UniqueFd udp,
                         network->BindForService(kDnsService, SOCK_DGRAM, kDnsListenPort));
  SKIFF_ASSIGN_OR_RETURN(UniqueFd tcp,
                         network->BindForService(kDnsService, SOCK_STREAM, kDnsListenPort));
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
        parts.network->BindForService(kApiService, SOCK_STREAM, api::kApiServicePort));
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
  remove = remove || (options_.underlay == 0 && !HasPods());
  absl::Status result;
  for (NodeParts& parts : nodes_) {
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
