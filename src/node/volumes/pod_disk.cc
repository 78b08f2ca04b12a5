#include "node/volumes/pod_disk.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/pod_isolation.h"
#include "api/pod_resources.h"
#include "base/status.h"
#include "node/volumes/spare_disk.h"
#include "node/volumes/volumes.h"
#include "runtime/file_tree.h"
#include "runtime/linux/bounded_disk.h"

namespace skiff::node {
namespace {

// No volume's name begins with a dot.
std::string PodDiskDir(const std::string& volumes_dir) { return volumes_dir + "/..disk"; }

bool HasPodDisk(const corev1::Pod& pod, const PodPlaces& places) {
  return !places.volumes_dir.empty() && !places.on_host && PodDiskBytes(pod) > 0;
}

absl::Status MakeDiskDirectory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  return error ? ErrnoStatus(error.value(), path) : absl::OkStatus();
}

absl::Status MountPodDisk(const corev1::Pod& pod, const std::string& volumes_dir) {
  const std::string disk = PodDiskDir(volumes_dir);
  if (absl::Status error; runtime::IsMountRoot(disk, &error) || !error.ok()) return error;
  SKIFF_RETURN_IF_ERROR(MakeVolumesDir(volumes_dir));
  SKIFF_RETURN_IF_ERROR(MakeDiskDirectory(disk));
  const absl::Status mounted = runtime::MountBoundedDisk(disk, PodDiskBytes(pod));
  if (mounted.ok()) return mounted;
  return Annotate(mounted, "create the file system for the pod's ephemeral-storage limit");
}

}  // namespace

int64_t PodDiskBytes(const corev1::Pod& pod) {
  if (!api::IsStrict(pod.metadata())) return 0;
  const api::ResourceAmounts limits = api::PodLimits(pod.spec());
  const auto limit = limits.find("ephemeral-storage");
  return limit == limits.end() ? 0 : limit->second.Value();
}

std::unique_ptr<TaskThread> MountPodDiskAhead(const corev1::Pod& pod, const PodPlaces& places,
                                              SpareDisk* spare) {
  if (!HasPodDisk(pod, places)) return nullptr;
  const std::string disk = PodDiskDir(places.volumes_dir);
  // A directory that exists already may have a file system with the pod's volumes.
  if (MakeVolumesDir(places.volumes_dir).ok() && mkdir(disk.c_str(), 0777) == 0 &&
      spare->MountOn(disk, PodDiskBytes(pod))) {
    return nullptr;
  }
  Executor::Task mount = [&pod, &places] { MountPodDisk(pod, places.volumes_dir).IgnoreError(); };
  return TaskThread::Start(&mount).value_or(nullptr);
}

absl::StatusOr<std::string> MakeScratchDir(const corev1::Pod& pod, const PodPlaces& places,
                                           const std::string& container, int attempt) {
  if (!HasPodDisk(pod, places)) return "";
  SKIFF_RETURN_IF_ERROR(MountPodDisk(pod, places.volumes_dir));
  const std::string attempts =
      absl::StrCat(PodDiskDir(places.volumes_dir), "/containers/", container);
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(attempts, error)) {
    int number = 0;
    if (absl::SimpleAtoi(entry.path().filename().string(), &number) && number < attempt) {
      SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(entry.path()));
    }
  }
  std::string scratch = absl::StrCat(attempts, "/", attempt);
  SKIFF_RETURN_IF_ERROR(MakeDiskDirectory(scratch));
  return scratch;
}

absl::StatusOr<std::string> PlaceOnPodDisk(const corev1::Pod& pod, const PodPlaces& places,
                                           const std::string& path) {
  if (!HasPodDisk(pod, places)) return path;
  SKIFF_RETURN_IF_ERROR(MountPodDisk(pod, places.volumes_dir));
  const std::string volumes = PodDiskDir(places.volumes_dir) + "/volumes";
  SKIFF_RETURN_IF_ERROR(MakeDiskDirectory(volumes));
  std::string target = volumes + path.substr(path.rfind('/'));
  if (symlink(target.c_str(), path.c_str()) != 0 && errno != EEXIST) {
    return ErrnoStatus(errno, path);
  }
  return target;
}

absl::Status RemovePodDisk(const std::string& volumes_dir) {
  const std::string disk = PodDiskDir(volumes_dir);
  if (!runtime::IsMountRoot(disk)) return absl::OkStatus();
  // Unmounting would first write their cached pages to the disk.
  for (const char* name : {"/containers", "/volumes"}) {
    runtime::RemoveTree(disk + name).IgnoreError();
  }
  if (umount2(disk.c_str(), UMOUNT_NOFOLLOW | MNT_DETACH) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, "unmount " + disk);
}

}  // namespace skiff::node
