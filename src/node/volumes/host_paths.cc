#include "node/volumes/host_paths.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "node/volumes/csi_mount.h"
#include "node/volumes/kubelet_volumes.h"

namespace skiff::node {
namespace {

// In /var/lib/kubelet and /var/log/pods: holds the state directory of the node that has claimed it.
constexpr char kOwnerFile[] = "/.skiff-node";
constexpr char kStandardLogDir[] = "/var/log";
constexpr char kPrivateKubeletDir[] = "/kubelet";
constexpr char kPrivateLogDir[] = "/var-log";

bool HostPathExists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

std::string OwnerOfHostDir(const std::string& dir) {
  return ReadFileContents(dir + kOwnerFile).value_or("");
}

absl::Status MakeHostDir(const std::string& path) {
  if (mkdir(path.c_str(), 0755) == 0) chmod(path.c_str(), 0755);  // Regardless of the umask.
  const int error = errno;
  return HostPathExists(path) ? absl::OkStatus() : ErrnoStatus(error, "create " + path);
}

bool WantsPrivateHostPaths() {
  const char* const value = std::getenv("SKIFF_HOST_PATHS");  // NOLINT(concurrency-mt-unsafe)
  return value != nullptr && absl::string_view(value) == "private";
}

// A kubelet that is installed after the claim takes the directory over.
bool HoldsHostDir(const std::string& dir, const std::string& state_dir) {
  return OwnerOfHostDir(dir) == state_dir && !MachineHasKubelet();
}

// Makes the node the owner of a standard directory. A node whose files are gone has lost its claim.
absl::Status ClaimHostDir(const std::string& dir, const std::string& state_dir) {
  if (MachineHasKubelet()) return absl::AlreadyExistsError("a kubelet runs on this machine");
  SKIFF_RETURN_IF_ERROR(MakeHostDir(dir));
  const UniqueFd lock(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.valid() || TEMP_FAILURE_RETRY(flock(lock.get(), LOCK_EX)) != 0)
    return ErrnoStatus(errno, "lock " + dir);
  const std::string owner = OwnerOfHostDir(dir);
  absl::Status claimed;
  if (!owner.empty() && owner != state_dir && HostPathExists(owner)) {
    claimed = absl::AlreadyExistsError(absl::StrCat("the node at ", owner, " has it"));
  } else if (owner.empty() && dir == kPodLogsDir && !ListDirectory(dir).empty()) {
    claimed = absl::AlreadyExistsError("it holds the logs of another kubelet");
  } else {
    claimed = ReplacePrivateFile(dir + kOwnerFile, state_dir);
  }
  flock(lock.get(), LOCK_UN);  // A forked child may still have the descriptor.
  return claimed;
}

}  // namespace

// Plugins create some directories themselves, so only what a kubelet writes counts.
bool MachineHasKubelet() {
  const std::string dir = kKubeletDir;
  for (const char* name : {"/pki", "/config.yaml", "/cpu_manager_state"}) {
    if (HostPathExists(dir + name)) return true;
  }
  return OwnerOfHostDir(dir).empty() && (HostPathExists(dir + "/device-plugins/kubelet.sock") ||
                                         !ListDirectory(dir + "/pods").empty());
}

struct HostPaths::Layout {
  std::string standard;
  std::string claimed;  // The directory that gets the owner file.
  std::string private_name;
  std::vector<std::string> subdirectories;
};

HostPaths::HostPaths(std::string state_dir, bool standard, Logger logger)
    : state_dir_(std::move(state_dir)),
      standard_(standard && !Rootless() && !WantsPrivateHostPaths()),
      logger_(std::move(logger)) {
  // A private directory, or a claim, stays in use, because running pods may have mounted it.
  if (HostPathExists(state_dir_ + kPrivateLogDir) || OwnerOfHostDir(kPodLogsDir) == state_dir_) {
    UseLogDir().IgnoreError();
  }
  // Plugins that run on the host mount nothing, so their directories are the sign of use.
  const std::string kubelet = kKubeletDir;
  const bool host_plugins = standard_ && !MachineHasKubelet() && OwnerOfHostDir(kubelet).empty() &&
                            (HostPathExists(kubelet + "/device-plugins") ||
                             HostPathExists(kubelet + "/plugins_registry"));
  if (host_plugins || HostPathExists(state_dir_ + kPrivateKubeletDir) ||
      OwnerOfHostDir(kubelet) == state_dir_) {
    if (const auto used = UseKubeletDir(); !used.ok()) {
      logger_.Warning("cannot use the kubelet directory: %s", used.status().message());
    }
  }
}

absl::StatusOr<std::string> HostPaths::Use(const Layout& layout, Directory* directory) {
  std::string path = state_dir_ + layout.private_name;
  std::vector<std::function<void()>> listeners;
  {
    MutexLock lock(&mutex_);
    if (directory->path) return *directory->path;
    if (HoldsHostDir(layout.claimed, state_dir_)) {
      path = layout.standard;
    } else if (standard_ && !HostPathExists(path)) {
      const absl::Status claimed = ClaimHostDir(layout.claimed, state_dir_);
      if (absl::IsResourceExhausted(claimed)) return claimed;  // It may pass, so do not choose yet.
      if (claimed.ok()) {
        path = layout.standard;
      } else {
        logger_.Warning("cannot use %s: %s; pods that mount it get this node's own, in %s",
                        layout.claimed, claimed.message(), path);
      }
    }
    std::error_code ignored;
    std::filesystem::create_directories(state_dir_, ignored);
    SKIFF_RETURN_IF_ERROR(MakeHostDir(path));
    for (const std::string& name : layout.subdirectories) {
      SKIFF_RETURN_IF_ERROR(MakeHostDir(absl::StrCat(path, "/", name)));
    }
    directory->path = path;
    listeners.swap(directory->listeners);
  }
  for (const auto& used : listeners) used();
  return path;
}

void HostPaths::Listen(Directory* directory, std::function<void()> used) {
  {
    MutexLock lock(&mutex_);
    if (!directory->path) return directory->listeners.push_back(std::move(used));
  }
  used();
}

absl::StatusOr<std::string> HostPaths::UseKubeletDir() {
  return Use({kKubeletDir,
              kKubeletDir,
              kPrivateKubeletDir,
              {"device-plugins", "plugins", "plugins_registry", "pods"}},
             &kubelet_);
}

absl::StatusOr<std::string> HostPaths::UseLogDir() {
  return Use({kStandardLogDir, kPodLogsDir, kPrivateLogDir, {"pods", "containers"}}, &logs_);
}

std::optional<std::string> HostPaths::kubelet_dir() const {
  MutexLock lock(&mutex_);
  return kubelet_.path;
}

std::optional<std::string> HostPaths::log_dir() const {
  MutexLock lock(&mutex_);
  return logs_.path;
}

void HostPaths::OnKubeletDirUsed(std::function<void()> used) { Listen(&kubelet_, std::move(used)); }

void HostPaths::OnLogDirUsed(std::function<void()> used) { Listen(&logs_, std::move(used)); }

absl::StatusOr<std::string> HostPaths::Resolve(const std::string& path) {
  const std::string normal = NormalizedPath(path);
  if (IsPathWithin(normal, state_dir_)) return path;  // The data directory may be in one of them.
  if (IsPathWithin(normal, kKubeletDir)) {
    SKIFF_ASSIGN_OR_RETURN(const std::string dir, UseKubeletDir());
    return dir + normal.substr(absl::string_view(kKubeletDir).size());
  }
  if (IsPathWithin(normal, kPodLogsDir) || IsPathWithin(normal, kContainerLogsDir)) {
    SKIFF_ASSIGN_OR_RETURN(const std::string dir, UseLogDir());
    return dir + normal.substr(absl::string_view(kStandardLogDir).size());
  }
  return path;
}

bool IsPathWithin(absl::string_view path, absl::string_view dir) {
  return absl::StartsWith(path, dir) &&
         (dir == "/" || path.size() == dir.size() || path[dir.size()] == '/');
}

std::string NormalizedPath(const std::string& path) {
  std::string normal = std::filesystem::path(path).lexically_normal();
  while (normal.size() > 1 && normal.back() == '/') normal.pop_back();
  return normal;
}

std::vector<std::string> KubeletDirsOf(const std::string& state_dir) {
  std::vector<std::string> dirs = {state_dir + kPrivateKubeletDir};
  if (OwnerOfHostDir(kKubeletDir) == state_dir) dirs.emplace_back(kKubeletDir);
  return dirs;
}

absl::Status DetachPluginMounts(const std::string& state_dir) {
  absl::Status result = DetachCsiMounts(state_dir + kPrivateKubeletDir);
  if (HoldsHostDir(kKubeletDir, state_dir)) result.Update(DetachCsiMounts(kKubeletDir));
  return result;
}

absl::Status ReleaseHostPaths(const std::string& state_dir) {
  absl::Status detached = DetachPluginMounts(state_dir);
  if (OwnerOfHostDir(kPodLogsDir) == state_dir) {
    std::error_code ignored;
    for (const std::string& name : ListDirectory(kPodLogsDir)) {
      const std::string link = absl::StrCat(kPodLogsDir, "/", name);
      if (std::filesystem::is_symlink(link, ignored)) unlink(link.c_str());
    }
    for (const std::string& name : ListDirectory(kContainerLogsDir)) {
      const std::string link = absl::StrCat(kContainerLogsDir, "/", name);
      if (!HostPathExists(link)) unlink(link.c_str());
    }
    unlink(absl::StrCat(kPodLogsDir, kOwnerFile).c_str());
  }
  if (OwnerOfHostDir(kKubeletDir) == state_dir) {
    const bool taken_over = MachineHasKubelet();
    // The next node would take the socket for that of a kubelet.
    if (!taken_over) unlink(absl::StrCat(kKubeletDir, "/device-plugins/kubelet.sock").c_str());
    const std::string pods = absl::StrCat(kKubeletDir, "/pods/");
    for (const std::string& uid : ListDirectory(taken_over ? state_dir + "/volumes" : pods)) {
      detached.Update(CleanKubeletPodDir(pods + uid));
    }
    if (taken_over || ListDirectory(pods).empty()) {
      unlink(absl::StrCat(kKubeletDir, kOwnerFile).c_str());
    }
  }
  return detached;
}

}  // namespace skiff::node
