#include "worker/leftovers.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "base/fnv1a.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "network/node_namespace.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/mounts.h"
#include "node/volumes/spare_disk.h"
#include "runtime/file_tree.h"
#include "runtime/linux/cgroup.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"
#include "worker/rootless_network.h"

namespace skiff::worker {
namespace {

using Path = std::filesystem::path;

bool IsMissing(const Path& path) { return access(path.c_str(), F_OK) != 0 && errno == ENOENT; }

std::vector<Path> Subdirectories(const Path& directory) {
  std::vector<Path> out;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->is_directory(ignored)) out.push_back(entry->path());
  }
  return out;
}

// Returns DATA_DIR for DATA_DIR/nodes/NODE or a path below it, and otherwise "".
std::string DataDirAbove(const std::string& node_path) {
  const size_t end = node_path.rfind("/nodes/");
  return end == std::string::npos ? "" : node_path.substr(0, end);
}

// The runtimes' directories of pods, which are named by UID.
std::vector<Path> PodRecordDirs(const std::string& data_dir) {
  std::vector<Path> out;
  for (const Path& node : Subdirectories(data_dir + "/nodes")) {
    for (const char* runtime_name : {"linux", "process"}) {
      for (Path& pod : Subdirectories(node / runtime_name)) out.push_back(std::move(pod));
    }
  }
  return out;
}

// Kills the pods of the data directory's nodes, except those that have a record if `keep_recorded`.
absl::Status RemovePodCgroups(const std::string& data_dir, bool keep_recorded,
                              std::set<std::string>* killed) {
  const absl::StatusOr<runtime::Cgroups> cgroups = runtime::Cgroups::Detect();
  if (!cgroups.ok() || !cgroups->usable()) return absl::OkStatus();  // No pod has a cgroup then.
  absl::Status result;
  for (const Path& node : Subdirectories(cgroups->V2("skiff"))) {
    if (!absl::StartsWith(node.filename().string(), CgroupPrefixOf(data_dir))) continue;
    const Path group = "skiff" / node.filename();
    // A pod's record is created before its cgroup, so the records are listed second.
    const std::vector<Path> pods = Subdirectories(node);
    std::set<Path> kept;
    for (const Path& pod : keep_recorded ? PodRecordDirs(data_dir) : std::vector<Path>()) {
      kept.insert(pod.filename());
    }
    for (const Path& pod : pods) {
      if (kept.contains(pod.filename())) continue;
      if (absl::StrContains(runtime::ReadRecord(pod / "cgroup.events"), "populated 1")) {
        killed->insert(pod.filename());
      }
      result.Update(cgroups->Remove(group / pod.filename()));
    }
    // This includes what an interrupted removal has left in the v1 hierarchies.
    if (kept.empty() && !RunsNodesOf(data_dir)) result.Update(cgroups->Remove(group));
  }
  cgroups->RemoveIfEmpty("skiff");
  return result;
}

// For pods without a cgroup. The shim's containers die with it.
bool KillShimOf(const Path& pod_dir) {
  const int64_t shim = runtime::LivingHead(pod_dir);
  if (shim == 0) return false;
  const UniqueFd process(static_cast<int>(syscall(SYS_pidfd_open, shim, 0)));
  if (runtime::LivingHead(pod_dir) != shim ||
      syscall(SYS_pidfd_send_signal, process.get(), SIGKILL, nullptr, 0) != 0) {
    return false;
  }
  runtime::AwaitExit(static_cast<pid_t>(shim));
  return true;
}

// The pods' own mounts. Those that a user has made in a persistent volume stay.
absl::Status UnmountPodVolumes(const Path& state_dir) {
  const Path volumes = state_dir / "volumes";
  return IsMissing(volumes) ? absl::OkStatus() : node::UnmountBelow(volumes);
}

absl::Status RemoveNetworksOf(const std::string& data_dir) {
  if (Rootless()) return absl::OkStatus();
  absl::Status result;
  for (const std::string& state_dir : network::StateDirsOfPinnedNamespaces()) {
    if (DataDirAbove(state_dir) == data_dir) result.Update(network::RemoveNamespaceOf(state_dir));
  }
  return result;
}

}  // namespace

std::string CgroupPrefixOf(const std::string& data_dir) {
  return absl::StrFormat("%08x-", Fnv1a(data_dir) & 0xffffffff);
}

bool RunsNodesOf(const std::string& data_dir) {
  const std::vector<std::string> all = network::StateDirsOfPinnedNamespaces();
  return std::any_of(all.begin(), all.end(), [&](const std::string& state_dir) {
    return DataDirAbove(state_dir) == data_dir && network::IsNamespaceInUse(state_dir);
  });
}

absl::StatusOr<int> RemoveLeftovers(const std::string& data_dir) {
  std::set<std::string> spellings = {data_dir};
  std::vector<Path> own_pods;
  bool is_copy = false;
  for (const Path& pod : PodRecordDirs(data_dir)) {
    const std::string origin =
        DataDirAbove(runtime::ParseFields(runtime::ReadRecord(pod / "pod"))["log_dir"]);
    if (origin.empty()) continue;
    // The records in a copy of a data directory name the original's pods.
    if (origin != data_dir && (!IsMissing(origin) || RunsNodesOf(origin))) {
      is_copy = true;
      continue;
    }
    spellings.insert(origin);
    own_pods.push_back(pod);
  }
  absl::Status result;
  std::set<std::string> killed;
  for (const std::string& spelling : spellings) {
    result.Update(RemovePodCgroups(spelling, /*keep_recorded=*/false, &killed));
    result.Update(RemoveNetworksOf(spelling));
  }
  for (const Path& pod : own_pods) {
    if (KillShimOf(pod)) killed.insert(pod.filename());
  }
  for (const Path& node : Subdirectories(data_dir + "/nodes")) {
    result.Update(UnmountPodVolumes(node));
    result.Update(node::ReleaseHostPaths(node));
    result.Update(runtime::RemoveTree(node / node::kSpareDiskFile));
  }
  if (const auto stand_in = RootlessNetwork::Adopt(data_dir + "/rootless-network")) {
    if (!is_copy) stand_in->Remove();
  }
  SKIFF_RETURN_IF_ERROR(result);
  return static_cast<int>(killed.size());
}

void RemoveAbandonedNodes(const Logger& logger) {
  if (Rootless()) return;
  for (const std::string& state_dir : network::StateDirsOfPinnedNamespaces()) {
    const std::string data_dir = DataDirAbove(state_dir);
    // `rm -r` leaves the directories above a mount point, so the state directory may still exist.
    if (data_dir.empty() || !IsMissing(state_dir + "/linux") ||
        !IsMissing(state_dir + "/pod-subnet") || network::IsNamespaceInUse(state_dir)) {
      continue;
    }
    std::set<std::string> killed;
    absl::Status removed = RemovePodCgroups(data_dir, /*keep_recorded=*/true, &killed);
    removed.Update(UnmountPodVolumes(state_dir));
    removed.Update(node::ReleaseHostPaths(state_dir));
    removed.Update(network::RemoveNamespaceOf(state_dir));
    if (!killed.empty()) {
      logger.Warning("killed %d pods of the node at %s, whose files were moved or deleted",
                     killed.size(), state_dir);
    }
    if (!removed.ok()) {
      logger.Warning("cannot remove what the node at %s has left: %s; run `skiff reset`", state_dir,
                     removed.message());
    }
  }
}

}  // namespace skiff::worker
