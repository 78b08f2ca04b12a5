#include "node/devices/plugin_edits.h"

#include <map>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "node/devices/cdi.h"
#include "node/devices/device_plugin.pb.h"
#include "node/devices/host_files.h"
#include "node/volumes/host_paths.h"
#include "runtime/linux/mounts.h"

namespace skiff::node {
namespace {

absl::Status AddPluginFiles(const deviceplugin::ContainerEdits& edits, HostPaths* paths,
                            runtime::ContainerSpec* spec) {
  const auto resolve = [paths](const std::string& path) -> absl::StatusOr<std::string> {
    return paths == nullptr ? path : paths->Resolve(path);
  };
  for (const auto& node : edits.devices()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string source, resolve(node.host_path()));
    const std::string& target =
        node.container_path().empty() ? node.host_path() : node.container_path();
    SKIFF_RETURN_IF_ERROR(AddHostDeviceNodes(source, target, node.permissions(), spec));
  }
  for (const auto& mount : edits.mounts()) {
    const std::string target = runtime::CleanMountPath(mount.container_path());
    const auto has_target = [&target](const runtime::Mount& own) {
      return runtime::CleanMountPath(own.target) == target;
    };
    if (absl::c_any_of(spec->mounts, has_target)) continue;
    SKIFF_ASSIGN_OR_RETURN(const std::string source, resolve(mount.host_path()));
    SKIFF_RETURN_IF_ERROR(CheckMountSource(source));
    spec->mounts.push_back({source, target, mount.read_only()});
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyPluginEdits(const deviceplugin::PodAllocations& pod, const std::string& container,
                              HostPaths* paths, runtime::ContainerSpec* spec) {
  std::map<std::string, std::string> env;
  std::vector<std::string> cdi_devices;
  for (const deviceplugin::Allocation& allocation : pod.allocations()) {
    if (allocation.container() != container) continue;
    const deviceplugin::ContainerEdits& edits = allocation.edits();
    SKIFF_RETURN_IF_ERROR(Annotate(AddPluginFiles(edits, paths, spec),
                                   "the device plugin of " + allocation.resource()));
    env.insert(edits.envs().begin(), edits.envs().end());
    for (const auto& device : edits.cdi_devices()) cdi_devices.push_back(device.name());
    // Plugins that predate `cdi_devices` pass the names to the container runtime this way.
    for (const auto& [key, names] : edits.annotations()) {
      if (!absl::StartsWith(key, "cdi.k8s.io/")) continue;
      for (const absl::string_view name : absl::StrSplit(names, ',', absl::SkipEmpty())) {
        cdi_devices.emplace_back(name);
      }
    }
  }
  for (const auto& own : spec->env) env.erase(own.first);
  spec->env.insert(spec->env.end(), env.begin(), env.end());
  return InjectCdiDevices(cdi_devices, spec);
}

}  // namespace skiff::node
