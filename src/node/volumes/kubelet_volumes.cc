#include "node/volumes/kubelet_volumes.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/mounts.h"
#include "runtime/file_tree.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::node {
namespace {

namespace fs = std::filesystem;

// Holds a symbolic link to each volume: NAME for an emptyDir, and _NAME for a device.
constexpr char kVolumeRegistry[] = "/..kubelet";
constexpr char kRegisteredDevicePrefix[] = "_";
constexpr char kKubeletEmptyDirs[] = "volumes/kubernetes.io~empty-dir";
constexpr char kKubeletLocalDevices[] = "volumeDevices/kubernetes.io~local-volume";

// The start of one pod exposes the volumes of others, which may be starting or ending. Does nothing
// if the pod has no registry.
absl::Status WithVolumeRegistry(const std::string& volumes_dir,
                                absl::FunctionRef<absl::Status(const std::string&)> work) {
  const std::string registry = volumes_dir + kVolumeRegistry;
  const UniqueFd lock(open(registry.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.valid()) {
    return errno == ENOENT || errno == ENOTDIR ? absl::OkStatus() : ErrnoStatus(errno, registry);
  }
  while (flock(lock.get(), LOCK_EX) != 0) {
    if (errno != EINTR) return ErrnoStatus(errno, "lock " + registry);
  }
  absl::Status result = work(registry);
  flock(lock.get(), LOCK_UN);  // A forked child may still have the descriptor.
  return result;
}

// For the result of mkdir(2) or symlink(2).
absl::Status CreatedOrExists(int result, const fs::path& path) {
  const int error = errno;
  return result == 0 || error == EEXIST ? absl::OkStatus()
                                        : ErrnoStatus(error, "create " + path.string());
}

absl::Status MakeKubeletPodDirs(fs::path path, const fs::path& below) {
  for (const fs::path& part : below) {
    path /= part;
    SKIFF_RETURN_IF_ERROR(CreatedOrExists(mkdir(path.c_str(), 0750), path));
  }
  return absl::OkStatus();
}

// Exchanges the directory with a link in one step, so `source` is valid at every moment.
absl::Status MoveLeavingLink(const fs::path& source, const fs::path& target, const fs::path& link) {
  if (symlink(link.c_str(), target.c_str()) != 0) return ErrnoStatus(errno, target.string());
  if (renameat2(AT_FDCWD, source.c_str(), AT_FDCWD, target.c_str(), RENAME_EXCHANGE) == 0) {
    return absl::OkStatus();
  }
  absl::Status failed = ErrnoStatus(errno, source.string());
  unlink(target.c_str());
  return failed;
}

// A move is preferred, because it needs neither root nor mount propagation into the reader's pod.
absl::Status ExposeDirectory(const fs::path& source, const fs::path& target,
                             const HostPaths& paths) {
  std::error_code error;
  if (!fs::exists(source, error) || fs::equivalent(source, target, error)) return absl::OkStatus();
  remove(target.c_str());  // The link of an interrupted move, or an unused mount point.
  // A relative link stays valid when the data directory is moved.
  const fs::path link = IsPathWithin(target.string(), paths.state_dir())
                            ? target.lexically_relative(source.parent_path())
                            : target;
  if (!fs::is_symlink(source, error) &&
      runtime::AsFileOwner([&] { return MoveLeavingLink(source, target, link); }).ok()) {
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(CreatedOrExists(mkdir(target.c_str(), 0750), target));
  if (mount(source.c_str(), target.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0) {
    return ErrnoStatus(errno, "mount the emptyDir at " + target.string());
  }
  return absl::OkStatus();
}

absl::Status ExposeRegistryEntry(const fs::path& entry, const HostPaths& paths) {
  const std::optional<std::string> kubelet_dir = paths.kubelet_dir();
  if (!kubelet_dir) return absl::OkStatus();
  const fs::path volumes_dir = entry.parent_path().parent_path();
  const std::string name(absl::StripPrefix(entry.filename().string(), kRegisteredDevicePrefix));
  const bool is_device = name != entry.filename();
  const fs::path parent =
      "pods" / volumes_dir.filename() / (is_device ? kKubeletLocalDevices : kKubeletEmptyDirs);
  SKIFF_RETURN_IF_ERROR(MakeKubeletPodDirs(*kubelet_dir, parent));
  const fs::path target = *kubelet_dir / parent / name;
  if (!is_device) return ExposeDirectory(volumes_dir / name, target, paths);
  std::error_code error;
  const fs::path device = fs::read_symlink(entry, error);
  return CreatedOrExists(symlink(device.c_str(), target.c_str()), target);
}

absl::Status RegisterAndExpose(const PodPlaces& places, const std::string& name,
                               const std::string& source) {
  if (places.host_paths == nullptr) return absl::OkStatus();
  const fs::path registry = places.volumes_dir + kVolumeRegistry;
  const fs::path entry = registry / name;
  SKIFF_RETURN_IF_ERROR(CreatedOrExists(mkdir(registry.c_str(), 0700), registry));
  SKIFF_RETURN_IF_ERROR(CreatedOrExists(symlink(source.c_str(), entry.c_str()), entry));
  return WithVolumeRegistry(places.volumes_dir, [&](const std::string&) {
    return ExposeRegistryEntry(entry, *places.host_paths);
  });
}

}  // namespace

absl::Status ExposeEmptyDir(const PodPlaces& places, const std::string& name) {
  return RegisterAndExpose(places, name, "../" + name);
}

absl::Status ExposeLocalDevice(const PodPlaces& places, const std::string& name,
                               const std::string& device) {
  return RegisterAndExpose(places, kRegisteredDevicePrefix + name, device);
}

absl::Status ExposeRegisteredVolumes(const HostPaths& paths) {
  absl::Status result;
  if (!paths.kubelet_dir()) return result;
  const std::string all = paths.state_dir() + "/volumes/";
  for (const std::string& uid : ListDirectory(all, &result)) {
    result.Update(WithVolumeRegistry(all + uid, [&paths](const std::string& registry) {
      absl::Status exposed;
      for (const std::string& name : ListDirectory(registry, &exposed)) {
        exposed.Update(ExposeRegistryEntry(fs::path(registry) / name, paths));
      }
      return exposed;
    }));
  }
  return result;
}

absl::Status RemoveExposedVolumes(const std::string& volumes_dir) {
  return WithVolumeRegistry(volumes_dir, [&](const std::string& registry) -> absl::Status {
    const fs::path pod = volumes_dir;
    for (const std::string& dir : KubeletDirsOf(pod.parent_path().parent_path())) {
      SKIFF_RETURN_IF_ERROR(CleanKubeletPodDir(fs::path(dir) / "pods" / pod.filename()));
    }
    return runtime::RemoveTree(registry);
  });
}

absl::Status CleanKubeletPodDir(const std::string& pod_dir) {
  for (const char* kind : {kKubeletEmptyDirs, kKubeletLocalDevices}) {
    const fs::path dir = fs::path(pod_dir) / kind;
    if (!runtime::RemoveTree(dir).ok()) {  // RemoveTree never enters a mount.
      SKIFF_RETURN_IF_ERROR(UnmountBelow(dir));
      SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(dir));
    }
    rmdir(dir.parent_path().c_str());
  }
  rmdir(pod_dir.c_str());
  return absl::OkStatus();
}

}  // namespace skiff::node
