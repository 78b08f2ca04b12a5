#include "skiff/cluster.h"

#include "base/exit_status.h"
#include "base/paths.h"
#include "base/status.h"
#include "cluster/local_cluster.h"
#include "harness/test_api.h"
#include "operations/backups/backups.h"
#include "server/credentials/client_ca_rotation.h"

namespace skiff {
namespace cluster {

absl::Status LocalCluster::Close(bool stop_pods) {
  if (inherited()) return CheckDependenciesExist();
  if (InCallback()) {
    return absl::FailedPreconditionError("a callback of the cluster must not close it");
  }
  if (!gate_->Shut()) return absl::OkStatus();
  return GuardHostCall([&] { return CloseParts(stop_pods); });
}

absl::Status LocalCluster::CloseParts(bool stop_pods) {
  const absl::Status closed = Closed();
  // First, because the post-hooks of an interrupted backup need the nodes.
  if (backups_ != nullptr) backups_->Stop();
  if (objects_ != nullptr) objects_->EndWaits(closed);
  if (harness_ != nullptr) harness_->EndWaits();
  if (test_api_ != nullptr) test_api_->EndWaits();
  EndCalls(closed);
  if (control_plane_ != nullptr) control_plane_->server().CancelWebhooks();
  if (images_ != nullptr) images_->Stop();
  if (collector_ != nullptr) collector_->Stop();
  if (all_nodes_ != nullptr) all_nodes_->Stop();
  if (nodes_ != nullptr) nodes_->EndStopWait();
  gate_->AwaitEmpty();
  manifests_.reset();
  auto_advance_.reset();
  streams_.EndAll(closed);
  sessions_.Stop();
  // Before the API closes, because preStop hooks and exiting programs may call it.
  if (nodes_ != nullptr && stop_pods) nodes_->StopPodsOnce();
  admin_.reset();
  if (client_ca_rotation_ != nullptr) client_ca_rotation_->Stop();
  if (api_threads_ != nullptr) api_threads_->Close();
  if (api_threads_ == nullptr) access_.reset();  // It may be reading the store.
  if (kubelet_ports_ != nullptr) kubelet_ports_->Close();
  if (member_kubelet_ != nullptr) member_kubelet_->Close();
  StopControllers();
  if (test_api_ != nullptr) test_api_->Stop();
  absl::Status result;
  if (nodes_ != nullptr) result = nodes_->Stop(stop_pods);
  if (control_plane_ != nullptr) control_plane_->Stop();
  if (group_ != nullptr) group_->Stop();
  if (api_threads_ != nullptr) api_threads_->Stop();
  harness_.reset();
  worker_routes_.reset();
  kubelet_ports_.reset();
  member_kubelet_.reset();
  nodes_.reset();
  if (hosted_loop_ != nullptr) hosted_loop_->Stop();
  if (front_ != nullptr) front_->Stop();
  if (members_loop_ != nullptr) members_loop_->Stop();
  if (admin_loop_ != nullptr) admin_loop_->Stop();
  members_.reset();
  control_plane_.reset();
  group_.reset();
  members_loop_.reset();
  paced_time_.reset();
  controllers_.reset();
  hosted_loop_.reset();
  front_.reset();
  loops_.reset();
  datastore_.reset();
  home_.reset();
  // It is closed all the same.
  return absl::IsFailedPrecondition(result) ? absl::InternalError(result.message()) : result;
}

absl::StatusOr<std::vector<std::string>> LocalCluster::LoadImage(const std::string& path) {
  return Inside([&]() -> absl::StatusOr<std::vector<std::string>> {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> loaded, nodes_->images()->Load(path));
    std::vector<std::string> out;
    for (const runtime::Image& image : loaded) {
      out.insert(out.end(), image.references.begin(), image.references.end());
    }
    return out;
  });
}

absl::StatusOr<std::string> LocalCluster::TestRequest(const std::string& method,
                                                      const std::string& path,
                                                      const std::string& body) {
  if (inherited()) return InheritedHandleError();
  const Gate::Pass pass(gate_.get());
  if (!pass.entered()) return Closed();
  if (test_api_ == nullptr) {
    return absl::FailedPreconditionError(
        "the test control API is off; open the cluster with the option test_api");
  }
  if (InCallback() && (method != "GET" || !path.starts_with("/clients/"))) {
    return absl::InvalidArgumentError("a callback of the cluster may only GET a test client");
  }
  return OnLargeStack([&] { return test_api_->Call(method, path, body); });
}

std::vector<HostLimitation> LocalCluster::HostLimitations() const {
  std::vector<HostLimitation> out;
  if (inherited()) return out;
  for (const auto& [missing, request] : limitations_.List()) {
    out.push_back({missing.feature, missing.detail, missing.remedy, request});
  }
  return out;
}

absl::Time LocalCluster::Now() const {
  if (inherited()) return SystemClock().Now();
  const Gate::Pass pass(gate_.get());
  const bool is_virtual = virtual_time_ != nullptr && pass.entered();
  return is_virtual ? virtual_time_->clock().Now() : SystemClock().Now();
}

// Those that wait for a slow disk, or for members of whom no majority answers.
void LocalCluster::EndCalls(const absl::Status& why) {
  if (control_plane_ != nullptr) control_plane_->store().EndDelays(why);
  if (group_ != nullptr) group_->Run([&] { group_->EndCalls(why); });
}

// Where closing would wait for itself.
bool LocalCluster::InCallback() const {
  return (front_ != nullptr && front_->InLoop()) || CallbackScope::InOne() ||
         extensions::CustomController::Calling(objects_.get());
}

}  // namespace cluster

absl::StatusOr<std::unique_ptr<Cluster>> server::OpenWithOverrides(ClusterOptions options,
                                                                   ApiOverrides overrides) {
  // This file is read again while the cluster runs.
  options.authentication_config = AbsolutePathOf(options.authentication_config);
  auto opened = std::make_unique<cluster::LocalCluster>(std::move(options), std::move(overrides));
  SKIFF_RETURN_IF_ERROR(GuardHostCall([&] { return opened->Start(); }));
  return opened;
}

absl::StatusOr<std::unique_ptr<Cluster>> Cluster::Open(ClusterOptions options) {
  return server::OpenWithOverrides(std::move(options), {});
}

}  // namespace skiff
