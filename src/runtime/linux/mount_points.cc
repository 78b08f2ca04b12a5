#include "runtime/linux/mount_points.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/file_tree.h"

namespace skiff::runtime {
namespace {

// A directory ends with a slash. The order is part of the layers' names: only append.
constexpr const char* kUsualTargets[] = {"/etc/hosts", "/etc/hostname", "/etc/resolv.conf",
                                         "/var/run/secrets/kubernetes.io/serviceaccount/"};

// Returns whether a source of the usual type is mounted on `target`, directly in the root.
bool NeedsUsualTarget(const std::vector<PlannedMount>& mounts, const std::string& target) {
  bool needed = false;
  for (const PlannedMount& each : mounts) {
    struct stat info;
    const std::string& path = each.mount.target;
    if (target == path || target == path + "/") {
      needed = stat(each.mount.source.c_str(), &info) == 0 &&
               S_ISDIR(info.st_mode) == absl::EndsWith(target, "/");
    } else if (absl::StartsWith(target, path + "/")) {
      return false;
    }
  }
  return needed;
}

bool CreateMountPoint(const std::string& root, const std::string& target) {
  for (size_t slash = target.find('/'); slash != std::string::npos;
       slash = target.find('/', slash + 1)) {
    const std::string dir = root + target.substr(0, slash);
    if ((mkdir(dir.c_str(), 0755) != 0 && errno != EEXIST) || chmod(dir.c_str(), 0755) != 0) {
      return false;
    }
  }
  const std::string file = root + target;
  return absl::EndsWith(target, "/") ||
         (mknod(file.c_str(), S_IFREG, 0) == 0 && chmod(file.c_str(), 0644) == 0);
}

std::string CreateLayer(const std::string& cache_dir, const std::string& layer,
                        const std::vector<std::string>& targets) {
  if (access(layer.c_str(), F_OK) == 0) return layer;
  mkdir(cache_dir.c_str(), 0700);
  std::string staging = absl::StrCat(layer, ".XXXXXX");
  if (mkdtemp(staging.data()) == nullptr) return "";
  const bool complete = std::all_of(targets.begin(), targets.end(), [&](const std::string& target) {
    return CreateMountPoint(staging, target);
  });
  // The rename fails if another thread was faster.
  if (!complete || rename(staging.c_str(), layer.c_str()) != 0) RemoveTree(staging).IgnoreError();
  return access(layer.c_str(), F_OK) == 0 ? layer : "";
}

}  // namespace

std::string MountPointLayer(const std::string& cache_dir, const std::vector<PlannedMount>& mounts) {
  std::vector<std::string> targets = {"/proc/", "/sys/", "/dev/"};
  std::string layer = cache_dir + "/";
  for (const char* target : kUsualTargets) {
    const bool needed = NeedsUsualTarget(mounts, target);
    if (needed) targets.emplace_back(target);
    layer += needed ? '1' : '0';
  }
  return CreateLayer(cache_dir, layer, targets);
}

std::string HostDeviceLayer(const std::string& cache_dir) {
  const std::string layer = CreateLayer(cache_dir, cache_dir + "/host", {kDefaultTerminationPath});
  return layer.empty() ? "" : layer + "/dev";
}

}  // namespace skiff::runtime
