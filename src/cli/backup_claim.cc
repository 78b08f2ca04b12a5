#include "cli/backup_claim.h"

#include <unistd.h>

#include <iostream>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/api_client.h"
#include "cli/running_cluster.h"
#include "operations/backups/claim_lookup.h"

namespace skiff::cli {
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
  const auto call = [&](const operations::ClaimRequest& request) -> absl::StatusOr<std::string> {
    std::string path = "/api/v1/";
    if (!request.name_space.empty()) path += "namespaces/" + Escape(request.name_space) + "/";
    path += request.resource;
    if (!request.name.empty()) path += "/" + Escape(request.name);
    if (request.merge_patch.empty()) return client.Call("GET", path);
    return client.Call("PATCH", path, request.merge_patch, "application/merge-patch+json");
  };
  return operations::FindClaimVolume(source, data_dir, call);
}

}  // namespace skiff::cli
