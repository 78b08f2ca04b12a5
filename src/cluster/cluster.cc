#include "skiff/cluster.h"

#include "base/exit_status.h"
#include "base/paths.h"
#include "base/status.h"
#include "cluster/local_cluster.h"
#include "operations/backups/backup_calls.h"

namespace skiff {
namespace cluster {

absl::Status LocalCluster::Start() {
  // The caller of a failed Open has no handle with which to interrupt a long grace period.
  constexpr absl::Duration kStopAfterFailure = absl::Seconds(30);
  return parts_.list.Start(/*stop_pods=*/IsTemporary(), kStopAfterFailure);
}

absl::Status LocalCluster::Close(bool stop_pods) {
  if (inherited()) return CheckDependenciesExist();
  if (InCallback()) {
    return absl::FailedPreconditionError("a callback of the cluster must not close it");
  }
  if (!gate()->Shut()) return absl::OkStatus();
  const absl::Status result =
      GuardHostCall([&] { return parts_.list.Stop(stop_pods, absl::InfiniteDuration()); });
  // kFailedPrecondition would tell the caller that the cluster is still open.
  return absl::IsFailedPrecondition(result) ? absl::InternalError(result.message()) : result;
}

absl::Status LocalCluster::WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) {
  return Inside([&] {
    return call({options(), objects(), client(), AllNodes(), front(), parts_.host_calls.streams(),
                 Target()});
  });
}

absl::StatusOr<std::shared_ptr<blobs::BlobStore>> LocalCluster::Blobs() {
  return ThroughGate([&]() -> absl::StatusOr<std::shared_ptr<blobs::BlobStore>> {
    if (auto store = parts_.blobs.store()) return store;
    return absl::UnimplementedError("several members in one process store no blobs");
  });
}

std::string LocalCluster::kubeconfig() const {
  // A forked child must not take the lock that another thread may have held.
  return parts_.api.AdminKubeconfig(/*rotated=*/!inherited());
}

absl::StatusOr<BackupInfo> LocalCluster::CreateBackup() {
  return Inside([&] { return operations::CreateBackupNow(parts_.backups.get()); });
}

absl::StatusOr<std::vector<ImageInfo>> LocalCluster::ListImages() {
  return Inside([&]() -> absl::StatusOr<std::vector<ImageInfo>> {
    std::vector<ImageInfo> out;
    for (const runtime::Image& image : parts_.nodes.local()->images()->List()) {
      out.push_back({image.id, image.references, image.digests, image.size_bytes, image.pulled});
    }
    return out;
  });
}

absl::StatusOr<std::vector<std::string>> LocalCluster::LoadImage(const std::string& path) {
  return Inside([&]() -> absl::StatusOr<std::vector<std::string>> {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> loaded,
                           parts_.nodes.local()->images()->Load(path));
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
  const Gate::Pass pass(gate().get());
  if (!pass.entered()) return ClosedError();
  if (parts_.test_api.get() == nullptr) {
    return absl::FailedPreconditionError(
        "the test control API is off; open the cluster with the option test_api");
  }
  if (InCallback() && (method != "GET" || !path.starts_with("/clients/"))) {
    return absl::InvalidArgumentError("a callback of the cluster may only GET a test client");
  }
  return OnLargeStack([&] { return parts_.test_api.get()->Call(method, path, body); });
}

std::vector<HostLimitation> LocalCluster::HostLimitations() const {
  std::vector<HostLimitation> out;
  if (inherited()) return out;
  for (const auto& [missing, request] : parts_.nodes.limitations().List()) {
    out.push_back({missing.feature, missing.detail, missing.remedy, request});
  }
  return out;
}

absl::Time LocalCluster::Now() const {
  if (inherited()) return SystemClock().Now();
  const Gate::Pass pass(gate().get());
  const VirtualTime* const time = pass.entered() ? parts_.loops.virtual_time() : nullptr;
  return time != nullptr ? time->clock().Now() : SystemClock().Now();
}

// Where closing would wait for itself.
bool LocalCluster::InCallback() const {
  return parts_.loops.InFrontLoop() || CallbackScope::InOne() ||
         extensions::CustomController::Calling(parts_.objects.get());
}

}  // namespace cluster

absl::StatusOr<std::unique_ptr<Cluster>> server::OpenWithOverrides(ClusterOptions options,
                                                                   ApiOverrides overrides) {
  // This file is read again while the cluster runs.
  options.docker_socket = AbsolutePathOf(options.docker_socket);
  options.authentication_config = AbsolutePathOf(options.authentication_config);
  auto opened = std::make_unique<cluster::LocalCluster>(std::move(options), std::move(overrides));
  SKIFF_RETURN_IF_ERROR(GuardHostCall([&] { return opened->Start(); }));
  return opened;
}

absl::StatusOr<std::unique_ptr<Cluster>> Cluster::Open(ClusterOptions options) {
  return server::OpenWithOverrides(std::move(options), {});
}

}  // namespace skiff
