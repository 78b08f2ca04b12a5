#include "cli/backup_claim.h"

#include <unistd.h>

#include <iostream>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/list_directory.h"
#include "cli/api_client.h"
#include "cli/running_cluster.h"

namespace skiff::cli {
namespace {

class ClaimLookup {
 public:
  ClaimLookup(ApiClient client, const std::pair<std::string, std::string>& claim)
      : client_(std::move(client)),
        name_(claim.second),
        namespace_path_("/api/v1/namespaces/" + Escape(claim.first)),
        path_(namespace_path_ + "/persistentvolumeclaims/" + Escape(name_)) {}

  // A claim without a volume gets one on `node`.
  absl::StatusOr<operations::BackupVolume> Find(const std::string& node) {
    SKIFF_RETURN_IF_ERROR(CheckUnused());
    SKIFF_ASSIGN_OR_RETURN(const std::string name, Bind(node));
    corev1::PersistentVolume volume;
    SKIFF_RETURN_IF_ERROR(Get("/api/v1/persistentvolumes/" + Escape(name), &volume));
    const std::optional<api::LocalPathVolume> local = api::LocalPathOf(volume);
    if (!local || !api::IsLocalPathHandle(local->handle) || !local->shared_directory.empty() ||
        !operations::IsBackupFileName(local->node)) {
      return absl::FailedPreconditionError(
          "its volume is not a local-path volume of a node: extract the files with --to");
    }
    return operations::BackupVolume{name_, local->handle, local->node,
                                    local->enforces_size ? api::StorageCapacity(volume).Value() : 0,
                                    ""};
  }

 private:
  absl::Status Get(const std::string& path, google::protobuf::Message* out) {
    SKIFF_ASSIGN_OR_RETURN(const ApiClient::Reply reply, client_.Call("GET", path));
    return api::DecodeJson(reply.body, out);
  }

  absl::Status CheckUnused() {
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue pods, client_.GetJson(namespace_path_ + "/pods"));
    for (const api::JsonValue& item : pods.Member("items").items()) {
      corev1::Pod pod;
      SKIFF_RETURN_IF_ERROR(api::DecodeJson(item.ToString(), &pod));
      if (pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed") continue;
      for (const corev1::Volume& volume : pod.spec().volumes()) {
        if (api::ClaimNameOf(pod, volume) != name_) continue;
        return absl::FailedPreconditionError(
            absl::StrCat("pod ", pod.metadata().name(),
                         " uses it: delete the pod or scale its workload to zero"));
      }
    }
    return absl::OkStatus();
  }

  // Returns the name of the claim's volume.
  absl::StatusOr<std::string> Bind(const std::string& node) {
    constexpr int kAttempts = 150;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      corev1::PersistentVolumeClaim claim;
      const absl::Status found = Get(path_, &claim);
      if (absl::IsNotFound(found)) {
        return absl::NotFoundError(
            "the cluster has no such claim: create it first, without its pods");
      }
      SKIFF_RETURN_IF_ERROR(found);
      if (!claim.spec().volume_name().empty()) return claim.spec().volume_name();
      if (!claim.metadata().annotations().contains(api::kSelectedNodeAnnotation)) {
        const std::string patch =
            absl::StrCat(R"({"metadata":{"annotations":{")", api::kSelectedNodeAnnotation,
                         "\":", api::JsonString(node), "}}}");
        SKIFF_RETURN_IF_ERROR(
            client_.Call("PATCH", path_, patch, "application/merge-patch+json").status());
      }
      http::Cancellation().Sleep(absl::Milliseconds(200));
    }
    return absl::DeadlineExceededError("no volume was provisioned for it; see its events");
  }

  ApiClient client_;
  const std::string name_;
  const std::string namespace_path_;
  const std::string path_;
};

}  // namespace

absl::StatusOr<operations::BackupVolume> FindClaimTarget(const operations::BackupVolume& source,
                                                         const std::string& data_dir,
                                                         const std::string& kubeconfig) {
  const std::optional<RunningCluster> running = RunningClusterIn(data_dir);
  if (kubeconfig.empty() && !running) {
    const std::string path =
        absl::StrCat(data_dir, "/nodes/", source.node, "/local-path/", source.handle);
    if (access(path.c_str(), F_OK) != 0) {
      return Annotate(ErrnoStatus(errno, path), "give --kubeconfig to find its present volume");
    }
    std::cerr << "Warning: without --kubeconfig, the claim is assumed to still have the volume "
              << source.handle << "\n";
    return source;
  }
  client::KubeconfigOptions options;
  options.path = kubeconfig;
  SKIFF_ASSIGN_OR_RETURN(const client::RestConfig config,
                         kubeconfig.empty() ? client::ParseKubeconfig(running->kubeconfig)
                                            : client::LoadKubeconfig(options));
  SKIFF_ASSIGN_OR_RETURN(ApiClient client, ApiClient::FromConfig(config, absl::Minutes(1)));
  const std::vector<std::string> nodes = ListDirectory(data_dir + "/nodes");
  const bool stays = nodes.empty() || absl::c_linear_search(nodes, source.node);
  return ClaimLookup(std::move(client), absl::StrSplit(source.claim, '/'))
      .Find(stays ? source.node : *absl::c_min_element(nodes));
}

}  // namespace skiff::cli
