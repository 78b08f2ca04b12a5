// skiff::Worker: joins a cluster and runs one node over a ServerLink.
#include "skiff/worker.h"

#include <unistd.h>

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/cluster_network.h"
#include "base/exit_status.h"
#include "base/fork_safety.h"
#include "base/host_call.h"
#include "base/ip_address.h"
#include "base/paths.h"
#include "base/public_key.h"
#include "base/status.h"
#include "blobs/node_cache.h"
#include "blobs/remote_blob_store.h"
#include "client/remote/join_token.h"
#include "client/remote/worker_protocol.h"
#include "datadir/data_dir_mount.h"
#include "node/config/registries_file.h"
#include "node/status/limitation_log.h"
#include "sdk/log_sink.h"
#include "worker/nodes/local_nodes.h"
#include "worker/nodes/worker_addresses.h"
#include "worker/remote/address_follower.h"
#include "worker/remote/enroll_request.h"
#include "worker/remote/node_readiness.h"
#include "worker/remote/server_link.h"

namespace skiff {
namespace worker {
namespace {

constexpr int kWorkerPoolThreads = 4;
// Longer than the node controller needs to notice that the address's previous holder is silent.
constexpr absl::Duration kAddressPatience = absl::Seconds(70);
constexpr absl::Duration kAddressRetry = absl::Seconds(1);

absl::Status CheckWorkerOptions(const WorkerOptions& options) {
  if (options.data_dir.empty()) {
    return absl::InvalidArgumentError("a worker needs a data directory for its key and its pods");
  }
  if (options.runtime == RuntimeKind::kCustom) {
    return absl::InvalidArgumentError("option runtime: a worker takes linux, process or fake");
  }
  if (options.runtime != RuntimeKind::kFake && geteuid() != 0) {
    return absl::PermissionDeniedError(
        "running real pods needs root: run as root, or choose the fake runtime");
  }
  if (!options.server.empty()) SKIFF_RETURN_IF_ERROR(ServerAddressOf(options.server).status());
  if (!options.token.empty()) SKIFF_RETURN_IF_ERROR(client::ParseJoinToken(options.token).status());
  if (!options.node_ip.empty() && !IsLocalIp(options.node_ip)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the node IP \"", options.node_ip, "\" is not an IP address of this machine: choose one ",
        "that `ip address` shows, or leave it out to use the one that reaches the server"));
  }
  SKIFF_RETURN_IF_ERROR(node::ReadRegistriesFile(options.registries).status());
  SKIFF_RETURN_IF_ERROR(node::ParseEvictionThresholds(options.eviction_hard).status());
  return node::ReadDevicesFile(options.devices).status();
}

// Returns the stored identity with the options applied, or one that still lacks its certificates.
absl::StatusOr<WorkerIdentity> PlanIdentity(const WorkerOptions& options,
                                            const std::optional<WorkerIdentity>& stored) {
  if (!stored && (options.server.empty() || options.token.empty())) {
    return absl::InvalidArgumentError(absl::StrCat(
        "data directory ", options.data_dir, " has not joined a cluster yet: give the server's ",
        "URL and a token from `skiff token create`"));
  }
  WorkerIdentity out = stored.value_or(WorkerIdentity());
  if (stored && !options.name.empty() && options.name != stored->name) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", options.data_dir, " belongs to node \"", stored->name,
                     "\", not \"", options.name, "\": give that name, or another directory"));
  }
  if (stored && !options.token.empty() &&
      client::ParseJoinToken(options.token)->ca_hash !=
          HashOfCertificateKey(stored->ca_pem).value_or("")) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data directory ", options.data_dir, " belongs to another cluster than the token: to join ",
        "the token's cluster, remove ", options.data_dir, "/worker or choose another directory"));
  }
  if (!stored) out.name = options.name.empty() ? ShortHostName() : options.name;
  if (!options.server.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string first, ServerAddressOf(options.server));
    std::erase(out.servers, first);
    out.servers.insert(out.servers.begin(), first);
  }
  // The server accepts only the canonical form of an address.
  if (const std::optional<Ip> given = Ip::Parse(options.node_ip)) out.node_ip = given->ToString();
  if (!IsLocalIp(out.node_ip)) {
    SKIFF_ASSIGN_OR_RETURN(out.node_ip, LocalIpTowards(out.servers.front(), out.node_ip));
  }
  return out;
}

class JoinedWorker final : public ProcessBound, public Worker {
 public:
  explicit JoinedWorker(WorkerOptions options)
      : options_(std::move(options)), sink_(sdk::SinkFor(options_.verbosity, options_.log)) {}
  ~JoinedWorker() override { Close(/*stop_pods=*/false).IgnoreError(); }

  absl::Status Start() {
    SKIFF_RETURN_IF_ERROR(CheckWorkerOptions(options_));
    SKIFF_RETURN_IF_ERROR(CheckDescriptors(/*simulated=*/false));
    SKIFF_ASSIGN_OR_RETURN(directory_, WorkerDirectory::Open(options_.data_dir));
    absl::Status status = Connect();
    if (status.ok()) status = StartNode();
    if (!status.ok() && !directory_->identity() && !may_have_node_) directory_->RemoveCreated();
    if (status.ok()) datadir::RecordDataDirMount(directory_->data_dir(), Logger(sink_, "worker"));
    return status;
  }

  absl::Status Close(bool stop_pods) override {
    if (inherited()) return CheckDependenciesExist();
    return GuardHostCall([&] { return CloseParts(stop_pods); });
  }

  absl::Status CloseParts(bool stop_pods) {
    MutexLock lock(&mutex_);
    absl::Status result;
    if (follower_ != nullptr) follower_->Stop();
    if (nodes_ != nullptr && stop_pods) nodes_->StopPodsOnce();
    closing_.Cancel();
    if (link_ != nullptr) link_->Close();
    if (nodes_ != nullptr) result = nodes_->Stop(stop_pods);
    if (link_ != nullptr) link_->Stop();
    nodes_.reset();
    blob_cache_.reset();
    link_.reset();
    loops_.reset();
    directory_.reset();
    return result;
  }

  absl::Status StopPods(absl::Duration timeout) override {
    if (inherited()) return InheritedHandleError();
    MutexLock lock(&mutex_);
    if (nodes_ == nullptr) return absl::UnavailableError("the worker is closed");
    follower_->Stop();  // A new address would replace the node agent.
    return nodes_->StopPods(timeout);
  }

  std::string name() const override { return identity_.name; }
  std::string node_ip() const override {
    return inherited() ? identity_.node_ip : follower_->address();
  }

 private:
  absl::Status Connect() {
    SKIFF_ASSIGN_OR_RETURN(identity_, PlanIdentity(options_, directory_->identity()));
    client::EnrollRequest request;
    request.name = identity_.name;
    request.address = identity_.node_ip;
    request.labels = options_.labels;
    request.lifetime = options_.certificate_lifetime;
    SKIFF_ASSIGN_OR_RETURN(request.public_key_pem, PublicKeyOf(directory_->key_pem()));
    SKIFF_RETURN_IF_ERROR(CheckEnrollRequest(request));
    SKIFF_ASSIGN_OR_RETURN(kubelet_socket_, streaming::BindKubeletSocket(identity_.node_ip));
    const bool joins = !directory_->identity() ||
                       (!options_.token.empty() && identity_.enrollment.expires < clock_.Now());
    if (joins) SKIFF_RETURN_IF_ERROR(Join(request));
    link_ = std::make_unique<ServerLink>(directory_.get(), identity_, std::move(request),
                                         Logger(sink_, "worker"));
    absl::Status started = link_->Start(/*renew=*/!joins);
    if (absl::IsAlreadyExists(started) && !UserChangedAddress()) started = AwaitAddress(started);
    SKIFF_RETURN_IF_ERROR(started);
    identity_ = link_->identity();
    return absl::OkStatus();
  }

  bool UserChangedAddress() const {
    const std::string& stored = directory_->identity()->node_ip;
    return stored != identity_.node_ip && IsLocalIp(stored);
  }

  // Another Node still has this machine's address, as after two machines have swapped theirs.
  absl::Status AwaitAddress(absl::Status refusal) {
    Logger(sink_, "worker")
        .Warning("waiting for the Node that had the address %s to release it", identity_.node_ip);
    const absl::Duration until = clock_.Monotonic() + kAddressPatience;
    while (clock_.Monotonic() < until) {
      http::Cancellation().Sleep(kAddressRetry);
      if (link_->ClaimAddress(identity_.node_ip).ok()) return absl::OkStatus();
    }
    return refusal;
  }

  absl::Status Join(client::EnrollRequest request) {
    const std::string& server = identity_.servers.front();
    SKIFF_ASSIGN_OR_RETURN(identity_.ca_pem, client::FetchClusterCa(server, options_.token));
    request.now = clock_.Now();
    auto enrollment = client::EnrollWithToken(server, identity_.ca_pem, options_.token, request);
    may_have_node_ = enrollment.ok() || absl::IsUnavailable(enrollment.status()) ||
                     absl::IsDeadlineExceeded(enrollment.status());
    if (!enrollment.ok()) return Annotate(enrollment.status(), "cannot join " + server);
    identity_.enrollment = *std::move(enrollment);
    return directory_->Save(identity_);
  }

  absl::Status StartNode() {
    const std::string kubelet = client::JoinHostPort(identity_.node_ip, kubelet_socket_.port);
    LocalNodesOptions node;
    node.worker_name = identity_.name;
    node.runtime = options_.runtime;
    node.home = directory_->data_dir();
    node.reached_at = identity_.node_ip;
    node.labels = options_.labels;
    node.annotations[client::kKubeletAddressAnnotation] = kubelet;
    node.annotations[client::kChecksOriginAnnotation] = "true";
    node.kubelet_port = [this](const auto& /*options*/) { return kubelet_socket_.port; };
    SKIFF_ASSIGN_OR_RETURN(
        node.network,
        api::ClusterNetwork::Decode(identity_.enrollment.settings[client::kNetworkSetting]));
    ipv6_primary_ = node.network.IsIpv6Primary();
    node.ipv6_routed = identity_.enrollment.settings.contains(client::kIpv6RoutedSetting);
    node.registries_file = options_.registries;
    node.devices_file = options_.devices;
    node.direct_routing = options_.direct_routing;
    node.pod_max_pids = options_.pod_max_pids;
    node.eviction_hard = options_.eviction_hard;
    node.strict = options_.strict;
    node.limitation_log = &limitations_;
    node.blob_cache = OpenBlobCache();
    node.cluster_images = [this](const ImageReference& image, runtime::ImageStore* store,
                                 http::Cancellation* cancellation) {
      return FetchImageFromServers(link_->image_servers(), image, store, cancellation);
    };
    node.on_failure = [this] {
      closing_.Cancel();
      if (!directory_->identity()) may_have_node_ = !link_->Withdraw().ok();
      link_->Stop();
    };
    loops_ = std::make_unique<ThreadLoops>(kWorkerPoolThreads);
    SKIFF_ASSIGN_OR_RETURN(nodes_, LocalNodes::Start(std::move(node), link_->client(), loops_.get(),
                                                     sink_, &metrics_));
    SKIFF_RETURN_IF_ERROR(link_->ServeKubelet(std::move(kubelet_socket_.socket), nodes_.get()));
    link_->OnServer([this](const std::string& address) { RouteApiTo(address); });
    SKIFF_RETURN_IF_ERROR(AwaitNodeReady(link_->client(), nodes_->loop(), identity_.name, kubelet,
                                         [this] { return link_->offline(); }));
    follower_ = std::make_unique<AddressFollower>(
        link_.get(), nodes_.get(), /*fixed=*/!options_.node_ip.empty(), Logger(sink_, "worker"));
    return follower_->Start();
  }

  // Pods reach the Service `kubernetes` at the server that the worker itself uses.
  void RouteApiTo(const std::string& address) {
    const auto ip = ResolveServerIp(address, ipv6_primary_);
    if (ip.ok() && absl::StrContains(*ip, ':') != ipv6_primary_) {
      Logger(sink_, "worker")
          .Error(
              "pods cannot reach the API at %s, which has no address of the cluster's primary "
              "IP family; give the server such an address",
              address);
      return;
    }
    uint32_t port = 0;
    if (ip.ok() && absl::SimpleAtoi(address.substr(address.rfind(':') + 1), &port)) {
      nodes_->RouteApi(*ip, static_cast<uint16_t>(port));
    }
  }

  blobs::NodeCache* OpenBlobCache() {
    const auto servers = [this]() -> absl::StatusOr<blobs::BlobServers> {
      ImageServers known = link_->image_servers();
      return blobs::BlobServers{std::move(known.addresses), std::move(known.tls)};
    };
    blob_cache_ = std::make_unique<blobs::NodeCache>(blobs::NodeCacheOptions{
        .dir = directory_->data_dir() + blobs::kNodeCacheDir,
        .store = blobs::ConnectBlobStore(blobs::TransportToServers(servers, &closing_),
                                         /*patience=*/absl::Seconds(30)),
        .logger = Logger(sink_, "blobs")});
    return blob_cache_.get();
  }

  const WorkerOptions options_;
  const std::shared_ptr<LogSink> sink_;
  const SystemClock clock_;
  Metrics metrics_;
  node::LimitationLog limitations_;
  Mutex mutex_;  // Of Close.
  WorkerIdentity identity_;
  // A first join may have created the Node. Its key must then stay, or the name would be lost.
  bool may_have_node_ = false;
  bool ipv6_primary_ = false;
  streaming::KubeletSocket kubelet_socket_;
  std::unique_ptr<WorkerDirectory> directory_;
  std::unique_ptr<ThreadLoops> loops_;
  std::unique_ptr<ServerLink> link_;
  http::Cancellation closing_;  // Ends the transfers of blobs.
  std::unique_ptr<blobs::NodeCache> blob_cache_;
  std::unique_ptr<LocalNodes> nodes_;
  std::unique_ptr<AddressFollower> follower_;  // Set once Start has succeeded; outlives Close.
};

}  // namespace
}  // namespace worker

absl::StatusOr<std::unique_ptr<Worker>> Worker::Open(WorkerOptions options) {
  // These files are read again when the worker's address changes.
  options.registries = AbsolutePathOf(options.registries);
  options.devices = AbsolutePathOf(options.devices);
  auto worker = std::make_unique<worker::JoinedWorker>(std::move(options));
  SKIFF_RETURN_IF_ERROR(GuardHostCall([&] { return worker->Start(); }));
  return worker;
}

}  // namespace skiff
