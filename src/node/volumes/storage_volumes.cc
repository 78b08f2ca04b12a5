#include "node/volumes/storage_volumes.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "node/volumes/block_devices.h"
#include "node/volumes/kubelet_volumes.h"
#include "node/volumes/mounts.h"
#include "node/volumes/nfs_mount.h"
#include "node/volumes/sized_volume.h"
#include "node/volumes/volumes.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

// Creates the directory durably: data that a pod syncs must not be lost with its parent entry.
absl::Status MakeDurableDir(const std::string& parent, const std::string& name, mode_t mode) {
  const std::string path = absl::StrCat(parent, "/", name);
  if (access(path.c_str(), F_OK) == 0) return absl::OkStatus();
  // The directory gets its name only once it has its mode, even if the process is killed.
  const std::string temporary = absl::StrCat(parent, "/.", name, ".new");
  const bool made = (mkdir(temporary.c_str(), mode) == 0 || errno == EEXIST) &&
                    chmod(temporary.c_str(), mode) == 0 &&
                    rename(temporary.c_str(), path.c_str()) == 0;
  if (const int error = errno; !made) {
    rmdir(temporary.c_str());
    // Another pod or node may have created it meanwhile.
    if (access(path.c_str(), F_OK) != 0) return ErrnoStatus(error, "create " + path);
  }
  return SyncDirectory(parent);
}

// The directory of a volume that has been `used` is never created again.
absl::StatusOr<std::string> SetUpLocalPath(const api::LocalPathVolume& local, bool used,
                                           const PodPlaces& places) {
  if (!api::IsLocalPathHandle(local.handle)) {
    return absl::InvalidArgumentError(
        absl::StrCat("volumeHandle \"", local.handle, "\" does not have the form pvc-UID"));
  }
  std::string root = local.shared_directory;
  if (!root.empty()) {
    if (!absl::StartsWith(root, "/")) {
      return absl::InvalidArgumentError("sharedDirectory must be an absolute path");
    }
    // Never created here: the shared file system may just not be mounted on this node yet.
    SKIFF_RETURN_IF_ERROR(Annotate(CheckDirectoryResponds(root), "sharedDirectory"));
  } else if (local.node != places.node_name) {
    return absl::FailedPreconditionError(
        absl::StrCat("the volume is stored on node \"", local.node, "\""));
  } else {
    root = places.local_path_dir;
    const size_t slash = root.rfind('/');
    SKIFF_RETURN_IF_ERROR(MakeDurableDir(root.substr(0, slash), root.substr(slash + 1), 0700));
  }
  const std::string dir = absl::StrCat(root, "/", local.handle);
  if (used && access(dir.c_str(), F_OK) != 0 && errno == ENOENT) {
    return absl::DataLossError(absl::StrCat(
        "the volume has been used, but its directory ", dir, " on node ", places.node_name,
        " is missing: mount its disk, or move the directory back from a backup or the old data "
        "directory; to start with an empty volume, run: mkdir -m 777 ",
        dir));
  }
  SKIFF_RETURN_IF_ERROR(MakeDurableDir(root, local.handle, 0777));
  return dir;
}

absl::StatusOr<std::string> NfsServerOf(const corev1::NFSVolumeSource& source,
                                        const StorageObjects& objects) {
  if (objects.service == nullptr) return source.server();
  const corev1::ServiceSpec& service = objects.service->As<corev1::Service>().spec();
  if (service.type() == "ExternalName") return service.external_name();
  if (service.cluster_ip() != "None") return service.cluster_ip();
  if (objects.endpoints != nullptr) {
    for (const auto& subset : objects.endpoints->As<corev1::Endpoints>().subsets()) {
      if (!subset.addresses().empty()) return subset.addresses(0).ip();
    }
  }
  return absl::UnavailableError(absl::StrCat("NFS server \"", source.server(),
                                             "\" is a headless Service without ready endpoints"));
}

absl::StatusOr<std::string> SetUpNfs(const corev1::NFSVolumeSource& source,
                                     const StorageObjects& objects, const std::string& dir) {
  if (runtime::IsMountRoot(dir)) {
    SKIFF_RETURN_IF_ERROR(CheckDirectoryResponds(dir));
    return dir;
  }
  NfsExport nfs;
  SKIFF_ASSIGN_OR_RETURN(nfs.server, NfsServerOf(source, objects));
  nfs.path = source.path();
  nfs.read_only = source.read_only();
  if (objects.volume != nullptr) {
    const auto& options = objects.volume->As<corev1::PersistentVolume>().spec().mount_options();
    nfs.options.assign(options.begin(), options.end());
  }
  if (mkdir(dir.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, dir);
  SKIFF_RETURN_IF_ERROR(MountNfs(nfs, dir));
  return dir;
}

// Runs once for a pod, so that a container's restart does not undo modes that the pod has set.
absl::Status ApplyFsGroup(const corev1::Pod& pod, const corev1::Volume& volume,
                          const std::string& dir, const PodPlaces& places) {
  const corev1::PodSecurityContext& security = pod.spec().security_context();
  if (!security.has_fs_group() || volume.volume_source().persistent_volume_claim().read_only()) {
    return absl::OkStatus();
  }
  const std::string marker = absl::StrCat(places.volumes_dir, "/..fsgroup-", volume.name());
  if (access(marker.c_str(), F_OK) == 0) return absl::OkStatus();
  const auto group = static_cast<gid_t>(security.fs_group());
  constexpr mode_t kRootMode = S_ISGID | S_IRWXU | S_IRWXG;
  struct stat root;
  const bool root_matches = stat(dir.c_str(), &root) == 0 && root.st_gid == group &&
                            (root.st_mode & kRootMode) == kRootMode;
  if (!root_matches || security.fs_group_change_policy() != "OnRootMismatch") {
    const absl::Status applied = Annotate(
        runtime::GiveTreeToGroup(dir, group),
        absl::StrCat("cannot apply fsGroup ", group, " to all of volume \"", volume.name(), "\""));
    // As with a kubelet, a file that cannot be changed does not block the pod.
    if (absl::IsUnavailable(applied)) return applied;
    places.warn("FailedFsGroup", applied);
  }
  const UniqueFd made(open(marker.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  return made.valid() ? absl::OkStatus() : ErrnoStatus(errno, marker);
}

absl::StatusOr<std::string> UseCsiVolume(const corev1::Pod& pod, const corev1::Volume& volume,
                                         const PodPlaces& places) {
  const auto found = places.csi_volumes.find(volume.name());
  if (found == places.csi_volumes.end()) {
    return absl::FailedPreconditionError(
        "no CSI driver has published it: an inline volume and a PersistentVolume of one pod need "
        "different names");
  }
  const PublishedVolume& published = found->second;
  if (published.needs_fs_group && !IsBlockDeviceOf(pod.spec(), volume.name())) {
    SKIFF_RETURN_IF_ERROR(ApplyFsGroup(pod, volume, published.path, places));
  }
  return published.path;
}

}  // namespace

absl::Status CheckClaimIsUsable(const corev1::Pod& pod, const corev1::Volume& volume,
                                const StorageObjects& objects) {
  const auto fail = [&](absl::string_view why) {
    return absl::FailedPreconditionError(
        absl::StrCat("persistentvolumeclaim \"", api::ClaimNameOf(pod, volume), "\" ", why));
  };
  if (objects.claim == nullptr) return fail("not found");
  const auto& claim = objects.claim->As<corev1::PersistentVolumeClaim>();
  if (volume.volume_source().has_ephemeral() && !api::IsClaimOwnedBy(claim, pod)) {
    return fail("was not created for this pod");
  }
  if (objects.volume == nullptr) return fail("is not bound; see its events");
  const auto& bound = objects.volume->As<corev1::PersistentVolume>();
  if (bound.spec().claim_ref().uid() != claim.metadata().uid()) {
    return fail("names a volume that is bound to another claim");
  }
  const bool block = bound.spec().volume_mode() == "Block";
  if (block != IsBlockDeviceOf(pod.spec(), volume.name())) {
    return fail(block ? "has volumeMode Block, but is used in volumeMounts"
                      : "has volumeMode Filesystem, but is used in volumeDevices");
  }
  if (objects.node != nullptr &&
      !api::VolumeAllowsNode(bound, {objects.node->meta().name(), objects.node->meta().labels()})) {
    return fail("is bound to a volume whose node affinity does not match this node");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> SetUpStorageVolume(const corev1::Pod& pod, const corev1::Volume& volume,
                                               const PodPlaces& places,
                                               const References& references) {
  const StorageObjects objects = StorageObjectsOf(references, volume);
  const bool is_claim = !api::ClaimNameOf(pod, volume).empty();
  if (is_claim) SKIFF_RETURN_IF_ERROR(CheckClaimIsUsable(pod, volume, objects));
  std::string dir = absl::StrCat(places.volumes_dir, "/", volume.name());
  if (places.volumes_dir.empty()) return dir;
  if (volume.volume_source().has_csi()) return UseCsiVolume(pod, volume, places);
  if (!is_claim) return SetUpNfs(volume.volume_source().nfs(), objects, dir);
  const auto& bound = objects.volume->As<corev1::PersistentVolume>();
  const corev1::PersistentVolumeSource& source = bound.spec().persistent_volume_source();
  // As in Kubernetes, fsGroup changes neither NFS exports nor hostPath directories.
  if (source.has_nfs()) return SetUpNfs(source.nfs(), objects, dir);
  if (source.has_host_path()) return SetUpHostPath(source.host_path(), places);
  if (source.has_local()) {
    dir = source.local().path();
    if (bound.spec().volume_mode() == "Block") {
      places.warn("FailedKubeletPath", ExposeLocalDevice(places, bound.metadata().name(), dir));
      return dir;
    }
    SKIFF_RETURN_IF_ERROR(Annotate(CheckDirectoryResponds(dir), "local volume"));
  } else if (const auto local = api::LocalPathOf(bound)) {
    // A volume that an older release provisioned gets its annotation only after the upgrade.
    const bool used = bound.metadata().annotations().contains(api::kLocalPathUsedAnnotation) ||
                      api::HasMountedVolume(pod, volume);
    SKIFF_ASSIGN_OR_RETURN(std::string place, SetUpLocalPath(*local, used, places));
    if (local->enforces_size) {
      SKIFF_ASSIGN_OR_RETURN(place,
                             MountSizedVolume(place, api::StorageCapacity(bound).Value(), dir));
    }
    dir = std::move(place);
  } else if (source.has_csi()) {
    return UseCsiVolume(pod, volume, places);
  } else {
    return absl::InvalidArgumentError(absl::StrCat(
        "this node does not support the source of persistentvolume \"", bound.metadata().name(),
        "\": use csi, hostPath, local, nfs or a StorageClass of ", api::kLocalPathDriver));
  }
  SKIFF_RETURN_IF_ERROR(ApplyFsGroup(pod, volume, dir, places));
  return dir;
}

std::string LocalPathDir(const std::string& state_dir) { return state_dir + "/local-path"; }

}  // namespace skiff::node
