// Cluster::Connect: finds the kubeconfig, and opens a RemoteCluster.
#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/exit_status.h"
#include "base/status.h"
#include "sdk/remote/remote_cluster.h"

namespace skiff {
namespace {

std::string VariableOrEmpty(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

std::string WithHomeExpanded(std::string path) {
  if (path.starts_with("~/")) path.replace(0, 1, VariableOrEmpty("HOME"));
  return path;
}

// kNotFound if there is neither a file nor a pod's configuration to read.
absl::Status CheckKubeconfigExists(const client::KubeconfigOptions& options) {
  std::vector<std::string> paths = {options.path};
  if (options.path.empty()) {
    paths = absl::StrSplit(VariableOrEmpty("KUBECONFIG"), ':', absl::SkipEmpty());
  }
  if (paths.empty()) {
    if (!VariableOrEmpty("KUBERNETES_SERVICE_HOST").empty()) return absl::OkStatus();
    paths = options.default_paths;
  }
  for (const std::string& path : paths) {
    std::error_code error;
    const auto status = std::filesystem::status(WithHomeExpanded(path), error);
    const bool absent = status.type() == std::filesystem::file_type::not_found;
    if (!absent && !std::filesystem::is_directory(status)) return absl::OkStatus();
  }
  return absl::NotFoundError(absl::StrCat(
      "cannot connect: there is no kubeconfig at ", absl::StrJoin(paths, " or "),
      options.path.empty() ? "; start `skiff dev`, set KUBECONFIG, or pass the path" : ""));
}

absl::StatusOr<client::RestConfig> FindRestConfig(const ConnectOptions& given) {
  if (!given.kubeconfig.empty() && !given.kubeconfig_text.empty()) {
    return absl::InvalidArgumentError(
        "cannot connect: set kubeconfig or kubeconfig_text, not both");
  }
  client::KubeconfigOptions options;
  options.path = WithHomeExpanded(given.kubeconfig);
  options.context = given.context;
  options.lenient = given.lenient;
  options.default_paths = {WithHomeExpanded("~/.kube/config"), WithHomeExpanded("~/.kube/skiff")};
  if (given.kubeconfig_text.empty()) SKIFF_RETURN_IF_ERROR(CheckKubeconfigExists(options));
  auto config = given.kubeconfig_text.empty()
                    ? client::LoadKubeconfig(options)
                    : client::ParseKubeconfig(given.kubeconfig_text, options);
  if (config.ok()) return config;
  return absl::Status(
      absl::IsUnimplemented(config.status()) ? absl::StatusCode::kUnimplemented
                                             : absl::StatusCode::kInvalidArgument,
      absl::StrCat("cannot connect: the configuration is not usable: ", config.status().message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Cluster>> Cluster::Connect(const ConnectOptions& options) {
  SKIFF_RETURN_IF_ERROR(CheckDependenciesExist());
  return GuardHostCall([&]() -> absl::StatusOr<std::unique_ptr<Cluster>> {
    SKIFF_ASSIGN_OR_RETURN(client::RestConfig config, FindRestConfig(options));
    return sdk::RemoteCluster::Open(std::move(config), {.on_warning = options.on_warning,
                                                        .use_proxy_variables = !options.lenient});
  });
}

}  // namespace skiff
