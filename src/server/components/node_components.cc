#include "server/components/node_components.h"

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "server/control_plane/api_listen.h"
#include "server/workers/member_images.h"

namespace skiff::server {

absl::Status NodesComponent::Start() {
  ServerContext& context = base_.context;
  const CredentialsComponent& credentials = base_.credentials;
  worker::LocalNodesOptions nodes = Options();
  SKIFF_RETURN_IF_ERROR(BindKubeletServers(&nodes));
  SKIFF_ASSIGN_OR_RETURN(
      local_, worker::LocalNodes::Start(std::move(nodes), plane_.client(), base_.loops.loops(),
                                        context.sink, &context.metrics));
  if (plane_.single() != nullptr && credentials.has_authority()) {
    // A cluster without members has one server, so its origin need not be stored.
    const auto& identity = credentials.identity();
    const uint64_t id = identity ? identity->cluster_id : Rng::FromSystem().Next();
    remote_ = std::make_unique<ClusterNodes>(local_.get(), &plane_.single()->server(),
                                             credentials.authority(), absl::StrCat(id));
  }
  if (member_kubelet_ != nullptr) {
    SKIFF_RETURN_IF_ERROR(member_kubelet_->Serve(credentials.authority(), origin(), local_.get()));
  }
  plane_.collector()->SetNodes(all());
  return absl::OkStatus();
}

worker::LocalNodesOptions NodesComponent::Options() {
  const ClusterOptions& options = base_.context.options;
  worker::LocalNodesOptions nodes;
  nodes.count = options.nodes;
  if (options.member.has_value()) nodes.prefix = options.member->name + "-";
  nodes.runtime = options.runtime;
  nodes.lightweight = options.lightweight_nodes;
  nodes.custom_runtimes = options.extensions.runtimes;
  nodes.registries_file = options.registries;
  nodes.devices_file = options.devices;
  nodes.direct_routing = options.direct_routing;
  nodes.ipv6_routed = options.ipv6_routed;
  nodes.pod_max_pids = options.pod_max_pids;
  nodes.eviction_hard = options.eviction_hard;
  nodes.strict = options.strict;
  nodes.process_env = options.process_env;
  nodes.pod_rules = pod_rules_;
  nodes.home = base_.files.home().path();
  nodes.api_in_pods = base_.credentials.api_in_pods();
  nodes.limitation_log = &limitations_;
  nodes.blob_cache = blobs_.cache();
  nodes.network = base_.settings.network();
  nodes.reached_at = ReachedAt();
  if (base_.loops.virtual_time() != nullptr) {
    nodes.cpu_millis = 4000;
    nodes.memory_bytes = int64_t{8} << 30;
    nodes.disk_bytes = int64_t{100} << 30;
  }
  return nodes;
}

// Returns the host at which other members, or else clients, reach this process.
std::string NodesComponent::ReachedAt() const {
  const auto& identity = base_.credentials.identity();
  const std::string& listen = base_.context.options.listen;
  if (!identity && listen.empty()) return "";
  const auto address = ParseListen(identity ? identity->address : listen);
  return address.ok() ? address->host : "";
}

absl::Status NodesComponent::BindKubeletServers(worker::LocalNodesOptions* nodes) {
  const ClusterOptions& options = base_.context.options;
  const CredentialsComponent& credentials = base_.credentials;
  if (const auto& identity = credentials.identity(); identity && nodes->count > 0) {
    SKIFF_ASSIGN_OR_RETURN(member_kubelet_,
                           MemberKubelet::Bind(options.member->listen, identity->address));
    nodes->annotations[client::kKubeletAddressAnnotation] = member_kubelet_->address();
    nodes->cluster_images =
        ImagesOfOtherMembers(&plane_.single()->server(), identity->name, credentials.authority());
  }
  if (credentials.api_in_pods() && plane_.single() != nullptr &&
      base_.loops.virtual_time() == nullptr) {
    SKIFF_ASSIGN_OR_RETURN(const ListenAddress api_address, ParseListen(options.listen));
    kubelet_ports_ = std::make_unique<KubeletPorts>(member_kubelet_.get(), api_address.host,
                                                    base_.context.Log("node"));
    nodes->kubelet_port = [this](const auto& node) { return kubelet_ports_->Assign(node); };
  }
  return absl::OkStatus();
}

void NodesComponent::Interrupt(const absl::Status& /*why*/) {
  if (remote_ != nullptr) remote_->Stop();
  if (local_ != nullptr) local_->EndStopWait();
}

absl::Status NodesComponent::Stop(const StopRequest& request) {
  if (kubelet_ports_ != nullptr) kubelet_ports_->Close();
  if (member_kubelet_ != nullptr) member_kubelet_->Close();
  return local_ != nullptr ? local_->Stop(request.stop_pods) : absl::OkStatus();
}

void NodesComponent::Release() {
  kubelet_ports_.reset();
  member_kubelet_.reset();
  local_.reset();
}

client::NodeDirectory* NodesComponent::all() const {
  if (remote_ != nullptr) return remote_.get();
  return local_.get();
}

absl::Status NodesComponent::AwaitReady(sdk::Objects& objects) const {
  for (const std::string& name : local_->names()) {
    if (base_.context.options.lightweight_nodes && IsReadyInStore(name)) continue;
    for (const char* condition :
         {"create", "condition=Ready", "jsonpath={.status.addresses[0].type}=InternalIP"}) {
      SKIFF_RETURN_IF_ERROR(objects.Wait({"nodes", "", name}, condition, absl::Seconds(30)));
    }
  }
  return absl::OkStatus();
}

// Unlike Objects::Wait, this does not encode the Node as JSON.
bool NodesComponent::IsReadyInStore(const std::string& name) const {
  if (plane_.single() == nullptr) return false;
  const api::ObjectPtr node = plane_.single()->store().snapshot()->Get(
      store::Key(api::ResourceOf<corev1::Node>(), "", name));
  if (node == nullptr) return false;
  const auto* ready = api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True";
}

absl::Status ImagesComponent::Start() {
  service_ = std::make_unique<images::ImageService>(images::ImageServiceOptions{
      nodes_.local()->puller(), nodes_.all(), base_.loops.front(), objects_.get(),
      base_.context.options.runtime == RuntimeKind::kFake});
  return absl::OkStatus();
}

absl::Status ImagesComponent::Stop(const StopRequest& /*request*/) {
  if (service_ != nullptr) service_->Stop();
  return absl::OkStatus();
}

absl::Status PodShutdownComponent::Stop(const StopRequest& request) {
  if (!request.stop_pods) return absl::OkStatus();
  if (request.deadline == absl::InfiniteDuration()) {
    nodes_.local()->StopPodsOnce();
  } else {
    nodes_.local()->StopPods(request.TimeLeft()).IgnoreError();
  }
  return absl::OkStatus();
}

}  // namespace skiff::server
