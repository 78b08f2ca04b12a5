#include "worker/nodes/local_nodes.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/fnv1a.h"
#include "base/ip_address.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "node/volumes/host_paths.h"
#include "streaming/kubelet_server.h"
#include "worker/leftovers.h"
#include "worker/machine.h"
#include "worker/nodes/images.h"
#include "worker/nodes/inherited_pod_cidr.h"
#include "worker/nodes/pod_network.h"

namespace skiff::worker {
namespace {

int NodeSubnetLength(const IpPrefix& range) { return range.base.is_v6() ? 64 : 24; }

int NodeSubnetsIn(const IpPrefix& range) {
  return 1 << std::min(NodeSubnetLength(range) - range.length, 24);
}

std::vector<IpPrefix> PodRangesOf(const LocalNodesOptions& options) {
  return IpPrefix::ParseList(options.network.cluster_cidr).value_or(std::vector<IpPrefix>());
}

// Of simulated pods, which no machine's links know. A comma separates the subnets of two families.
std::string SimulatedSubnet(const LocalNodesOptions& options, int index) {
  std::vector<IpPrefix> subnets;
  // Real nodes of other processes lease their subnets from the start of the range.
  const bool from_end = !options.prefix.empty() || !options.worker_name.empty();
  for (const IpPrefix& range : PodRangesOf(options)) {
    const absl::uint128 place = from_end ? NodeSubnetsIn(range) - 1 - index : index;
    const int length = NodeSubnetLength(range);
    const absl::uint128 offset = place << (AddressBits(range.family()) - length);
    subnets.emplace_back(Ip(range.family(), range.base.value() + offset), length);
  }
  if (!subnets.empty()) return IpPrefix::FormatList(subnets);
  return absl::StrFormat("10.%d.%d.0/24", (128 + index / 256) % 256, index % 256);
}

absl::Status CheckSimulatedSubnets(const LocalNodesOptions& options) {
  for (const IpPrefix& range : PodRangesOf(options)) {
    if (options.count <= NodeSubnetsIn(range)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("option nodes: each of the ", options.count, " nodes needs a /",
                     NodeSubnetLength(range), ", and cluster_cidr ", range.ToString(), " has ",
                     NodeSubnetsIn(range), "; choose a larger range"));
  }
  return absl::OkStatus();
}

// Gives a simulated node an InternalIP in each family of the cluster.
void SetSimulatedHostIps(const api::ClusterNetwork& network, node::NodeOptions* node) {
  if (!network.HasIpv6()) return;
  const bool given_ipv6 = Ip::Parse(node->host_ip).value_or(Ip()).is_v6();
  std::string other = given_ipv6 ? "127.0.0.1" : "::1";
  if (given_ipv6 != network.IsIpv6Primary()) std::swap(node->host_ip, other);
  if (network.IsDualStack()) node->secondary_host_ip = other;
}

// The actions of a lightweight node take less time than a change of threads.
class InlineWorkPool final : public WorkPool {
 public:
  void Run(Executor::Task work) override { std::move(work)(); }
};

int64_t MachineMemory() {
  return static_cast<int64_t>(sysconf(_SC_PHYS_PAGES)) * sysconf(_SC_PAGESIZE);
}

// Of the file system that the pods' files are on.
int64_t DiskOf(const std::string& home) {
  struct statvfs disk {};
  if (statvfs(home.c_str(), &disk) != 0) return 0;
  return static_cast<int64_t>(disk.f_blocks * disk.f_frsize);
}

// Whether containers are made here, by the kernel.
bool IsReal(RuntimeKind kind) {
  return kind == RuntimeKind::kLinux || kind == RuntimeKind::kProcess;
}

// The pod subnet that version 0.1 gave the node. That version had no option for the range.
absl::StatusOr<std::optional<Subnet>> LegacySubnetOf(const LocalNodesOptions& options, int index) {
  if (!options.network.cluster_cidr.empty()) return std::nullopt;
  SKIFF_ASSIGN_OR_RETURN(const int octet, PodNetworkOf(options.home, Fnv1a(options.home)));
  return Subnet{static_cast<uint32_t>(10 << 24 | octet << 16 | index % 256 << 8), 24};
}

std::string DefaultRuntime(const LocalNodesOptions& options) {
  switch (options.runtime) {
    case RuntimeKind::kLinux:
      return "linux";
    case RuntimeKind::kProcess:
      return "process";
    case RuntimeKind::kFake:
      return "fake";
    case RuntimeKind::kCustom:
      return options.custom_runtimes.at(0).name;
  }
  return "linux";
}

}  // namespace

absl::StatusOr<std::unique_ptr<LocalNodes>> LocalNodes::Start(LocalNodesOptions options,
                                                              client::Client* client, Loops* loops,
                                                              std::shared_ptr<LogSink> sink,
                                                              Metrics* metrics) {
  std::unique_ptr<LocalNodes> out(new LocalNodes());
  out->options_ = std::move(options);
  out->client_ = client;
  out->loops_ = loops;
  out->sink_ = std::move(sink);
  out->metrics_ = metrics;
  out->loop_ = loops->New("skiff-node");  // First: the destructor stops it.
  if (out->options_.count == 0 && !out->options_.devices_file.empty()) {
    return absl::InvalidArgumentError(
        "option devices: this process runs no node that could offer them; give it one (--nodes 1)");
  }
  if (!IsReal(out->options_.runtime)) SKIFF_RETURN_IF_ERROR(CheckSimulatedSubnets(out->options_));
  SKIFF_RETURN_IF_ERROR(out->stop_wait_.ReadLimit());
  SKIFF_ASSIGN_OR_RETURN(out->devices_, node::ReadDevicesFile(out->options_.devices_file));
  SKIFF_ASSIGN_OR_RETURN(out->eviction_thresholds_,
                         node::ParseEvictionThresholds(out->options_.eviction_hard));
  SKIFF_ASSIGN_OR_RETURN(out->images_, OpenImages(out->options_.home));
  SKIFF_ASSIGN_OR_RETURN(out->puller_,
                         MakePuller(out->images_.get(), out->options_.registries_file));
  out->puller_->SetClusterSource(out->options_.cluster_images);
  if (out->options_.count > 0 && IsReal(out->options_.runtime)) {
    SKIFF_RETURN_IF_ERROR(out->OpenMachine());
  }
  for (int i = 0; i < out->options_.count; ++i) {
    const absl::Status added = out->Add(i);
    if (!added.ok()) {
      // Pods that an earlier process has left running must survive a failed start.
      out->Stop(/*remove_pods=*/false).IgnoreError();
      if (out->options_.on_failure) out->options_.on_failure();
      return added;
    }
  }
  if (out->options_.worker_name.empty()) {
    out->address_watch_ = worker::WatchServerAddress(
        out->options_.reached_at, out->options_.network, Logger(out->sink_, "network"));
  }
  return out;
}

node::NodeOptions LocalNodes::Describe(int index) const {
  node::NodeOptions node;
  node.name = absl::StrCat(options_.prefix, "node-", index);
  if (!options_.worker_name.empty()) {
    node.name = options_.worker_name;
    node.host_ip = options_.reached_at;
  }
  if (index == 0) node.devices = devices_;
  node.lightweight = options_.lightweight;
  node.pod_rules = options_.pod_rules;
  node.labels = options_.labels;
  node.annotations = options_.annotations;
  node.state_dir = absl::StrCat(options_.home, "/nodes/", node.name);
  node.cpu_millis =
      options_.cpu_millis > 0 ? options_.cpu_millis : sysconf(_SC_NPROCESSORS_ONLN) * 1000;
  node.memory_bytes = options_.memory_bytes > 0 ? options_.memory_bytes : MachineMemory();
  node.disk_bytes = options_.disk_bytes > 0 ? options_.disk_bytes : DiskOf(options_.home);
  node.default_runtime = DefaultRuntime(options_);
  // The usual 110 would make short Jobs queue. A /24 still has an address for each of these.
  if (options_.runtime == RuntimeKind::kProcess) node.max_pods = 250;
  node.cluster_domain = options_.network.domain;
  node.shares_machine = options_.count > 1;
  node.eviction_thresholds = eviction_thresholds_;
  node.strict = options_.strict;
  node.limitation_log = options_.limitation_log;
  node.blob_cache = options_.blob_cache;
  if (!IsReal(options_.runtime)) {
    node.pod_cidr = SimulatedSubnet(options_, index);
    SetSimulatedHostIps(options_.network, &node);
  }
  return node;
}

absl::Status LocalNodes::Add(int index) {
  One& one = nodes_.emplace_back();
  node::NodeOptions node = Describe(index);
  one.name = node.name;
  one.client = std::make_unique<GatedClient>(client_);
  one.fake_runtime = std::make_unique<runtime::FakeRuntime>(loop_.get());
  for (const CustomRuntime& custom : options_.custom_runtimes) {
    one.custom_runtimes.push_back(std::make_unique<HostedRuntime>(custom, one.name, loop_.get()));
  }
  if (IsReal(options_.runtime)) {
    if (options_.worker_name.empty()) {
      SKIFF_ASSIGN_OR_RETURN(const auto legacy_subnet, LegacySubnetOf(options_, index));
      SKIFF_RETURN_IF_ERROR(Annotate(
          CorrectInheritedPodCidr(node.name, node.state_dir, legacy_subnet, client_, loop_.get()),
          absl::StrCat("replace the pod CIDR of node ", node.name)));
    }
    SKIFF_RETURN_IF_ERROR(machine_->AddNode(&node));
    node.image_pullers["linux"] = puller_.get();
    const bool server_or_worker = !options_.prefix.empty() || !options_.worker_name.empty();
    node.host_paths = std::make_shared<node::HostPaths>(
        node.state_dir, server_or_worker && options_.count == 1, Logger(sink_, node.name));
  } else {
    one.simulated_network = std::make_unique<network::SimulatedNetwork>(node.pod_cidr);
  }
  if (options_.kubelet_port) one.kubelet_port = options_.kubelet_port(node);
  if (machine_ != nullptr && one.kubelet_port != 0 &&
      one.kubelet_port != streaming::kStandardKubeletPort) {
    Logger(sink_, one.name)
        .Warning("port %d of %s is in use or left to another kubelet, so this one uses port %d",
                 streaming::kStandardKubeletPort, node.host_ip, one.kubelet_port);
  }
  if (!options_.worker_name.empty()) worker_options_ = node;
  StartNode(&one, std::move(node));
  return absl::OkStatus();
}

absl::Status LocalNodes::OpenMachine() {
  worker::RemoveAbandonedNodes(Logger(sink_, "node"));
  worker::MachineOptions machine;
  machine.data_dir = options_.home;
  machine.network = options_.network;
  if (options_.network.cluster_cidr.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const int octet, PodNetworkOf(options_.home, Fnv1a(options_.home)));
    machine.preferred_range = Subnet{10U << 24 | static_cast<uint32_t>(octet) << 16, 16};
  }
  machine.underlay = worker::UnderlayAddressFor(options_.reached_at, options_.network);
  machine.direct_routing = options_.direct_routing;
  machine.ipv6_routed = options_.ipv6_routed;
  machine.pod_max_pids = options_.pod_max_pids;
  machine.process_env = options_.process_env;
  machine.client = client_;
  machine.kubelet_loop = loop_->uv();
  machine.images = images_.get();
  machine.sink = sink_;
  machine_ = std::make_unique<worker::Machine>(std::move(machine));
  return absl::OkStatus();
}

// Its runtimes are there.
void LocalNodes::StartNode(One* one, node::NodeOptions options) {
  if (!options_.worker_name.empty()) options.pod_cidr.clear();  // NodeRestriction forbids it.
  options.kubelet_port = one->kubelet_port;
  options.runtimes["fake"] = one->fake_runtime.get();
  if (one->simulated_network != nullptr) {
    options.networks["fake"] = one->simulated_network.get();
  }
  for (const auto& custom : one->custom_runtimes) {
    options.runtimes[std::string(custom->name())] = custom.get();
  }
  const Logger logger(sink_, one->name);
  client::Client* client = one->client.get();
  static WorkPool* const kInline = new InlineWorkPool();
  WorkPool* const pool = options_.lightweight ? kInline : loops_->pool();
  auto node = loop_->uv() != nullptr
                  ? std::make_unique<node::Node>(std::move(options), client, loop_->uv(), pool,
                                                 logger, metrics_)
                  : std::make_unique<node::Node>(std::move(options), client, loop_.get(), pool,
                                                 logger, metrics_);
  node->Start();
  MutexLock lock(&mutex_);
  one->node = std::move(node);
}

LocalNodes::LocalNodes() = default;

LocalNodes::~LocalNodes() { Stop(/*remove_pods=*/false).IgnoreError(); }

// Stopping them in turn would wait for the loop once for each node.
void LocalNodes::HaltAll() {
  RunOnLoop(loop_.get(), [this] {
    for (One& one : nodes_) {
      if (one.node != nullptr) one.node->Halt();
    }
  });
  for (bool busy = true; std::exchange(busy, false);) {
    RunOnLoop(loop_.get(), [&] {
      busy = std::any_of(nodes_.begin(), nodes_.end(), [](const One& one) {
        return one.node != nullptr && one.node->HasActions();
      });
    });
  }
}

// Just after a start, a node cannot tell finished pods from those that it has to stop. The wait is
// short, because a worker may be cut off from its servers.
void LocalNodes::AwaitPodLists() {
  if (loop_->uv() == nullptr || !IsReal(options_.runtime)) return;
  for (int round = 0; round < 200; ++round) {
    bool listed = true;
    Notification checked;
    loop_->Post([&] {
      for (const One& one : nodes_) listed &= one.node == nullptr || one.node->HasListedPods();
      if (listed) return checked.Notify();
      loop_->PostAfter(absl::Milliseconds(10), [&] { checked.Notify(); });
    });
    checked.WaitForNotification();
    if (listed) return;
  }
}

absl::Status LocalNodes::StopPods(absl::Duration timeout) {
  if (!stop_wait_.begun()) AwaitPodLists();
  return stop_wait_.Wait(timeout, [this] {
    std::vector<node::StoppingPod> pending;
    if (loop_->uv() == nullptr || options_.lightweight) return pending;
    RunOnLoop(loop_.get(), [&] {
      for (One& one : nodes_) {
        if (one.node == nullptr) continue;
        one.node->shutdown().Begin();
        for (node::StoppingPod& pod : one.node->shutdown().Pending()) {
          pending.push_back(std::move(pod));
        }
      }
    });
    return pending;
  });
}

void LocalNodes::StopPodsOnce() {
  if (stop_wait_.begun()) return;
  for (absl::Status status = StopPods(absl::Seconds(2)); absl::IsDeadlineExceeded(status);
       status = StopPods(absl::Seconds(10))) {
    Logger(sink_, "node").Warning("%s", status.message());
  }
}

absl::Status LocalNodes::Stop(bool remove_pods) {
  if (std::exchange(stopped_, true)) return absl::OkStatus();
  // Otherwise the next start would take the exits that StopPods has caused for results.
  remove_pods = remove_pods || stop_wait_.begun();
  address_watch_.reset();
  absl::Status result;
  // In virtual time nothing would come to an end; simulated pods go with their runtime.
  const bool end_pods = remove_pods && loop_->uv() != nullptr;
  if (options_.lightweight) {
    HaltAll();
  } else {
    for (One& one : nodes_) {
      if (one.node != nullptr) result.Update(one.node->Stop(end_pods));
    }
  }
  if (machine_ != nullptr) result.Update(machine_->Stop(remove_pods));
  loop_->Stop();
  for (One& one : nodes_) one.node.reset();
  old_nodes_.clear();
  return result;
}

absl::StatusOr<std::vector<UniqueFd>> LocalNodes::BindApi() {
  if (machine_ == nullptr || !options_.api_in_pods) return std::vector<UniqueFd>();
  return machine_->BindApi();
}

void LocalNodes::RouteApi(const std::string& ip, uint16_t port) {
  const std::optional<Ip> address = Ip::Parse(ip);
  if (machine_ != nullptr && address) machine_->RouteApi({*address, port});
}

void LocalNodes::SuspendWorker() { nodes_.at(0).client->Cut(true); }

absl::Status LocalNodes::MoveWorker(const std::string& address, int kubelet_port,
                                    const std::map<std::string, std::string>& annotations) {
  worker_options_.host_ip = address;
  for (const auto& [key, value] : annotations) worker_options_.annotations[key] = value;
  if (machine_ != nullptr) {
    SKIFF_RETURN_IF_ERROR(
        machine_->MoveTo(worker::UnderlayAddressFor(address, options_.network), &worker_options_));
  }
  One& one = nodes_.at(0);
  one.kubelet_port = kubelet_port;
  SKIFF_RETURN_IF_ERROR(one.node->Stop(/*remove_pods=*/false));
  {
    MutexLock lock(&mutex_);
    old_nodes_.emplace_back().node = std::move(one.node);
  }
  one.client->Cut(false);
  StartNode(&one, worker_options_);
  return absl::OkStatus();
}

absl::StatusOr<LocalNodes::One*> LocalNodes::Named(const std::string& name) {
  for (One& one : nodes_) {
    if (one.name != name) continue;
    if (IsReal(options_.runtime)) {
      return absl::FailedPreconditionError(
          absl::StrCat("node \"", name, "\" runs real pods; faults of nodes need runtime: fake"));
    }
    return &one;
  }
  return absl::NotFoundError(absl::StrCat("no node \"", name, "\" runs here"));
}

absl::StatusOr<LocalNodes::One*> LocalNodes::Living(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Named(name));
  if (one->node != nullptr) return one;
  return absl::FailedPreconditionError(
      absl::StrCat("node \"", name, "\" was killed; restart it first"));
}

absl::Status LocalNodes::Kill(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Living(name));
  SKIFF_RETURN_IF_ERROR(one->node->Stop(/*remove_pods=*/false));
  One gone;
  gone.client = std::make_unique<GatedClient>(client_);
  gone.client->Cut(one->client->cut());
  {
    MutexLock lock(&mutex_);
    gone.node = std::move(one->node);
  }
  std::swap(gone.client, one->client);
  gone.fake_runtime = std::move(one->fake_runtime);
  gone.custom_runtimes = std::move(one->custom_runtimes);
  one->custom_runtimes.clear();
  old_nodes_.push_back(std::move(gone));
  return absl::OkStatus();
}

absl::Status LocalNodes::Restart(const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Named(name));
  if (one->node != nullptr) SKIFF_RETURN_IF_ERROR(Kill(name));
  one->fake_runtime = std::make_unique<runtime::FakeRuntime>(loop_.get());
  for (const CustomRuntime& custom : options_.custom_runtimes) {
    one->custom_runtimes.push_back(std::make_unique<HostedRuntime>(custom, name, loop_.get()));
  }
  StartNode(one, Describe(static_cast<int>(one - nodes_.data())));
  return absl::OkStatus();
}

absl::Status LocalNodes::Cut(const std::string& name, bool cut) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Named(name));
  RunOnLoop(loop_.get(), [&] { one->client->Cut(cut); });
  return absl::OkStatus();
}

absl::Status LocalNodes::SetFull(const std::string& name, bool full) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Living(name));
  RunOnLoop(loop_.get(), [&] { one->node->SetFull(full); });
  return absl::OkStatus();
}

absl::Status LocalNodes::SetPressure(const std::string& name, const std::string& condition,
                                     bool holds) {
  if (condition != "MemoryPressure" && condition != "DiskPressure" && condition != "PIDPressure") {
    return absl::InvalidArgumentError(
        absl::StrCat("fault condition: \"", condition,
                     "\" is not one of MemoryPressure, DiskPressure, PIDPressure"));
  }
  SKIFF_ASSIGN_OR_RETURN(One * one, Living(name));
  RunOnLoop(loop_.get(), [&] { one->node->SetPressure(condition, holds); });
  return absl::OkStatus();
}

absl::Status LocalNodes::Crash(const std::string& name, const std::string& pod_uid,
                               const std::string& container, int exit_code) {
  SKIFF_ASSIGN_OR_RETURN(One * one, Living(name));
  absl::Status result;
  RunOnLoop(loop_.get(), [&] {
    const auto state = one->fake_runtime->State(pod_uid);
    if (!state.ok()) {
      result = state.status();
      return;
    }
    const bool none = container.empty() && state->containers.empty();
    result =
        none ? absl::FailedPreconditionError("no container of the pod runs")
             : one->fake_runtime->Crash(
                   pod_uid, container.empty() ? state->containers[0].name : container, exit_code);
  });
  return result;
}

bool LocalNodes::Settled() const {
  return std::all_of(nodes_.begin(), nodes_.end(), [](const One& one) {
    return one.node == nullptr || one.client->cut() || one.node->Settled();
  });
}

std::vector<LocalNodes::View> LocalNodes::Inspect() const {
  std::vector<View> out;
  for (const One& one : nodes_) {
    View& view = out.emplace_back();
    view.name = one.name;
    view.alive = one.node != nullptr;
    view.reachable = !one.client->cut();
    view.settled = one.node == nullptr || one.node->Settled();
    if (one.node != nullptr) view.running = one.node->Running();
  }
  return out;
}

std::map<std::string, Executor::TimerId> LocalNodes::Heartbeats() const {
  std::map<std::string, Executor::TimerId> out;
  for (const One& one : nodes_) {
    if (one.node != nullptr && !one.client->cut()) out[one.name] = one.node->heartbeat();
  }
  return out;
}

void LocalNodes::SkipHeartbeats(absl::Duration time) {
  for (const One& one : nodes_) {
    if (one.node != nullptr && !one.client->cut()) one.node->SkipHeartbeats(time);
  }
}

std::vector<LocalNodes::State> LocalNodes::Pause() {
  std::vector<State> states(nodes_.size());
  RunOnLoop(loop_.get(), [&] {
    for (size_t i = 0; i < nodes_.size(); ++i) {
      const One& one = nodes_[i];
      State& state = states[i];
      state.alive = one.node != nullptr;
      state.cut = one.client->cut();
      state.addresses = one.simulated_network->Save();
      if (one.node == nullptr) continue;
      state.memory = one.node->Memory();
      state.pods = one.fake_runtime->Save();
    }
  });
  for (One& one : nodes_) {
    if (one.node != nullptr) one.node->Stop(/*remove_pods=*/false).IgnoreError();
  }
  loop_->Stop();
  // What was there before the last pause is forgotten by all.
  old_nodes_.clear();
  old_loops_.clear();
  MutexLock lock(&mutex_);
  old_loops_.push_back(std::move(loop_));
  old_nodes_ = std::exchange(nodes_, {});
  return states;
}

void LocalNodes::Resume(const std::vector<State>& states) {
  loop_ = loops_->New("skiff-node");
  {
    MutexLock lock(&mutex_);
    nodes_.resize(states.size());
  }
  for (size_t i = 0; i < states.size(); ++i) {
    One& one = nodes_[i];
    node::NodeOptions options = Describe(static_cast<int>(i));
    one.name = options.name;
    one.client = std::make_unique<GatedClient>(client_);
    one.client->Cut(states[i].cut);
    one.simulated_network = std::make_unique<network::SimulatedNetwork>(options.pod_cidr);
    one.simulated_network->Restore(states[i].addresses);
    if (!states[i].alive) continue;
    one.fake_runtime = std::make_unique<runtime::FakeRuntime>(loop_.get());
    one.fake_runtime->Restore(states[i].pods);
    options.memory = states[i].memory;
    StartNode(&one, std::move(options));
  }
}

client::NodeApi* LocalNodes::Find(absl::string_view node_name) {
  MutexLock lock(&mutex_);
  for (One& one : nodes_) {
    if (one.name == node_name) return one.node.get();
  }
  return nullptr;
}

std::vector<std::string> LocalNodes::names() const {
  MutexLock lock(&mutex_);
  std::vector<std::string> out;
  for (const One& one : nodes_) out.push_back(one.name);
  return out;
}

}  // namespace skiff::worker
