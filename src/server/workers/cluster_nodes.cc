#include "server/workers/cluster_nodes.h"

#include <utility>

#include "apiserver/auth/node_identity.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "server/workers/node_enrollment.h"
#include "store/snapshot_file.h"
#include "streaming/kubelet_server.h"
#include "streaming/remote_node.h"

namespace skiff::server {
namespace {

absl::StatusOr<TlsContext> KubeletClientTls(const TlsIdentity& api_authority) {
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity authority, KubeletAuthority(api_authority));
  TlsOptions options;
  options.role = TlsOptions::Role::kClient;
  options.authorities_pem = authority.certificate_pem;
  SKIFF_ASSIGN_OR_RETURN(options.identity,
                         IssueCertificate(authority, {.common_name = streaming::kKubeletClientName},
                                          absl::UnixEpoch()));
  return TlsContext::Make(options);
}

// A restore raises the store's revision by kRestoreStep, and the objects keep theirs.
bool LeasePredatesRestore(const store::Snapshot& state, const std::string& node) {
  const api::ObjectPtr lease =
      state.Get(store::Key(api::ResourceOf<coordinationv1::Lease>(), "kube-node-lease", node));
  return lease != nullptr && state.revision() >= lease->revision() + store::kRestoreStep;
}

}  // namespace

ClusterNodes::ClusterNodes(client::NodeDirectory* local, apiserver::Server* server,
                           TlsIdentity api_authority, std::string origin)
    : local_(local),
      server_(server),
      api_authority_(std::move(api_authority)),
      origin_(std::move(origin)) {}

absl::StatusOr<streaming::KubeletEndpoint> ClusterNodes::Resolve(const std::string& name) const {
  const api::ObjectPtr node =
      server_->snapshot()->Get(store::Key(api::ResourceOf<corev1::Node>(), "", name));
  if (node == nullptr) return absl::UnavailableError("its Node does not exist");
  const auto address = node->meta().annotations().find(client::kKubeletAddressAnnotation);
  if (address == node->meta().annotations().end()) {
    return absl::UnavailableError("it has not reported the address of its kubelet");
  }
  const bool unconfirmed = LeasePredatesRestore(*server_->snapshot(), name);
  // A kubelet of an older release would serve a restored copy of its cluster.
  if (unconfirmed && !node->meta().annotations().contains(client::kChecksOriginAnnotation)) {
    return absl::FailedPreconditionError(
        "it does not report to this cluster, which was restored; it may belong to the original");
  }
  const bool is_worker = !apiserver::KeyIdOf(*node).empty();
  return streaming::KubeletEndpoint{
      address->second,
      is_worker ? apiserver::kNodeUserPrefix + name : client::kMemberKubeletName,
      {origin_, unconfirmed}};
}

client::NodeApi* ClusterNodes::Find(absl::string_view node_name) {
  if (client::NodeApi* local = local_->Find(node_name)) return local;
  const std::string name(node_name);
  if (absl::IsUnavailable(Resolve(name).status())) return nullptr;
  MutexLock lock(&mutex_);
  if (stopped_) return nullptr;
  if (dialer_ == nullptr) {
    auto tls = KubeletClientTls(api_authority_);
    if (!tls.ok()) return nullptr;
    dialer_ = std::make_shared<streaming::KubeletDialer>(*std::move(tls));
  }
  std::unique_ptr<client::NodeApi>& node = remote_[name];
  if (node == nullptr) {
    node = streaming::MakeRemoteNode(
        name, [this, name] { return Resolve(name); }, dialer_);
  }
  return node.get();
}

void ClusterNodes::Stop() {
  MutexLock lock(&mutex_);
  stopped_ = true;
  if (dialer_ != nullptr) dialer_->Stop();
}

}  // namespace skiff::server
