#include "node/volumes/host_path_mounts.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "node/volumes/host_paths.h"

namespace skiff::node {
namespace {

constexpr char kHostLogDir[] = "/var/log";

runtime::Mount MountBelow(const runtime::Mount& parent, std::string source,
                          absl::string_view relative) {
  runtime::Mount mount = parent;
  mount.source = std::move(source);
  mount.target = NormalizedPath(absl::StrCat(parent.target, "/", relative));
  mount.optional = true;
  return mount;
}

bool HasMountPoint(const char* path, bool create) {
  if (create && mkdir(path, 0755) == 0) chmod(path, 0755);
  return access(path, F_OK) == 0;
}

// Where /var/log cannot get mount points, as without root, the container sees the node's private
// directory instead, with the host's present entries mounted into it.
void ShowHostLogsIn(const std::string& private_dir, runtime::Mount* mount,
                    std::vector<runtime::Mount>* added) {
  mount->source = private_dir;
  for (const std::string& name : ListDirectory(kHostLogDir)) {
    const std::string source = absl::StrCat(kHostLogDir, "/", name);
    const std::string point = absl::StrCat(private_dir, "/", name);
    struct stat info {};
    if (name == "pods" || name == "containers" || stat(source.c_str(), &info) != 0) continue;
    const bool made =
        S_ISDIR(info.st_mode)
            ? HasMountPoint(point.c_str(), /*create=*/true)
            : UniqueFd(open(point.c_str(), O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644))
                  .valid();
    if (made) added->push_back(MountBelow(*mount, source, name));
  }
}

// `shown` is the host's directory that `mount` shows. Mount points are created only for /var/log
// and /var/lib: a pod that mounts the whole host is rarely after the kubelet's files.
absl::Status CoverStandardPaths(const std::string& shown, HostPaths& paths, runtime::Mount* mount,
                                std::vector<runtime::Mount>* added) {
  for (const char* standard : {kPodLogsDir, kContainerLogsDir, kKubeletDir}) {
    if (shown == standard || !IsPathWithin(standard, shown)) continue;
    const bool is_parent = std::filesystem::path(standard).parent_path() == shown;
    const bool is_log = absl::string_view(standard) != kKubeletDir;
    if (!(is_log && is_parent) && !(is_log ? paths.log_dir() : paths.kubelet_dir())) continue;
    SKIFF_ASSIGN_OR_RETURN(std::string real, paths.Resolve(standard));
    if (real == standard) continue;
    if (HasMountPoint(standard, is_parent)) {
      const absl::string_view relative = absl::string_view(standard).substr(shown.size());
      added->push_back(MountBelow(*mount, std::move(real), relative));
    } else if (is_log && is_parent) {
      ShowHostLogsIn(std::filesystem::path(real).parent_path(), mount, added);
      break;
    }
  }
  return absl::OkStatus();
}

bool ShowsLogLinks(const std::string& shown, const HostPaths& paths) {
  if (IsPathWithin(kPodLogsDir, shown)) return paths.prefers_standard() || paths.log_dir();
  const std::optional<std::string> dir = paths.log_dir();
  return dir && (IsPathWithin(shown, *dir + "/pods") || IsPathWithin(shown, *dir + "/containers"));
}

// A mount point cannot be created in a read-only volume, and must not be in a directory of the
// host.
bool CanMountAt(const std::string& target, const std::vector<runtime::Mount>& mounts,
                const PodPlaces& places) {
  return std::none_of(mounts.begin(), mounts.end(), [&](const runtime::Mount& mount) {
    const std::string other = NormalizedPath("/" + mount.target);
    return IsPathWithin(target, other) && !IsPathWithin(mount.source, places.volumes_dir);
  });
}

}  // namespace

absl::Status AddHostPathMounts(const corev1::Container& container,
                               const std::map<std::string, std::string>& volumes,
                               const PodPlaces& places, runtime::ContainerSpec* spec) {
  if (places.host_paths == nullptr || places.volumes_dir.empty()) return absl::OkStatus();
  HostPaths& paths = *places.host_paths;
  std::vector<runtime::Mount> added;
  bool shows_logs = false;
  for (int i = 0; i < container.volume_mounts_size(); ++i) {
    const corev1::VolumeMount& asked = container.volume_mounts(i);
    const std::string& volume = volumes.at(asked.name());
    if (IsPathWithin(volume, places.volumes_dir)) continue;
    runtime::Mount& mount = spec->mounts[static_cast<size_t>(i)];
    const std::string sub_path =
        asked.sub_path_expr().empty() ? asked.sub_path() : Expand(asked.sub_path_expr(), spec->env);
    const std::string named = NormalizedPath(absl::StrCat(volume, "/", sub_path));
    SKIFF_ASSIGN_OR_RETURN(const std::string shown, paths.Resolve(named));
    if (shown != named) mount.source = shown;  // The subPath leads into a standard directory.
    // Below a Bidirectional mount, they would also cover the host's directories.
    if (asked.mount_propagation() != "Bidirectional") {
      SKIFF_RETURN_IF_ERROR(CoverStandardPaths(shown, paths, &mount, &added));
    }
    shows_logs = shows_logs || ShowsLogLinks(shown, paths);
  }
  const std::string logs = paths.state_dir() + "/logs";
  if (shows_logs && !places.on_host && CanMountAt(logs, spec->mounts, places)) {
    added.push_back({.source = logs, .target = logs, .read_only = true});
  }
  for (runtime::Mount& mount : added) {
    const bool taken = std::any_of(spec->mounts.begin(), spec->mounts.end(), [&](const auto& own) {
      return NormalizedPath("/" + own.target) == mount.target;
    });
    if (!taken) spec->mounts.push_back(std::move(mount));
  }
  return absl::OkStatus();
}

std::pair<std::string, std::string> SkipOwnLogLink(const std::string& volume,
                                                   const std::string& sub_path,
                                                   const PodPlaces& places) {
  const std::optional<std::string> dir =
      places.host_paths == nullptr ? std::nullopt : places.host_paths->log_dir();
  if (!dir || NormalizedPath(volume) != *dir + "/pods") return {volume, sub_path};
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(sub_path, absl::MaxSplits('/', 1));
  const std::string uid = std::filesystem::path(places.log_dir).filename();
  if (!absl::EndsWith(parts.first, "_" + uid)) return {volume, sub_path};
  std::error_code ignored;
  std::filesystem::create_directories(places.log_dir, ignored);
  return {places.log_dir, parts.second.empty() ? "." : parts.second};
}

}  // namespace skiff::node
