#include "node/volumes/volumes.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "node/volumes/certificate_files.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/kubelet_volumes.h"
#include "node/volumes/mounts.h"
#include "node/volumes/pod_disk.h"
#include "node/volumes/pod_token.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/storage_volumes.h"
#include "node/volumes/tmpfs_options.h"
#include "node/volumes/volume_files.h"
#include "runtime/file_tree.h"
#include "runtime/rootless/id_mapping.h"
#include "runtime/rootless/mount_flags.h"

namespace skiff::node {
namespace {

namespace fs = std::filesystem;

constexpr char kMountFailure[] = "skiff/mount-failure";  // The payload that marks such an error.

struct Context {
  const corev1::Pod& pod;
  const PodPlaces& places;
  const References& references;
};

std::optional<int64_t> GroupOf(const corev1::Pod& pod) {
  const auto& security = pod.spec().security_context();
  if (!security.has_fs_group()) return std::nullopt;
  return security.fs_group();
}

absl::Status MakeDir(const std::string& path, mode_t mode) {
  if (mkdir(path.c_str(), mode) != 0 && errno != EEXIST) return ErrnoStatus(errno, path);
  chmod(path.c_str(), mode);  // Past the process's umask.
  return absl::OkStatus();
}

// The entries of a ConfigMap or Secret that a volume shows, under the names that it gives them.
template <typename Source>
absl::Status AddEntries(const Context& in, const std::string& kind, const std::string& name,
                        const Source& source, mode_t mode, VolumeFiles* out) {
  SKIFF_ASSIGN_OR_RETURN(const auto entries,
                         EntriesOf(in.references, kind, name, source.optional(), true));
  if (!entries) return absl::OkStatus();
  if (source.items().empty()) {
    for (const auto& [key, value] : *entries) (*out)[key] = {value, mode};
    return absl::OkStatus();
  }
  for (const corev1::KeyToPath& item : source.items()) {
    const auto it = entries->find(item.key());
    if (it == entries->end()) {
      if (source.optional()) continue;
      return absl::NotFoundError(absl::StrCat(kind == "secrets" ? "secret" : "configmap", " \"",
                                              name,
                                              "\" references non-existent key: ", item.key()));
    }
    (*out)[item.path()] = {it->second, item.has_mode() ? static_cast<mode_t>(item.mode()) : mode};
  }
  return absl::OkStatus();
}

template <typename Source>
absl::Status AddFields(const Context& in, const Source& source, mode_t mode, VolumeFiles* out) {
  for (const corev1::DownwardAPIVolumeFile& file : source.items()) {
    std::string value;
    if (file.has_resource_field_ref()) {
      SKIFF_ASSIGN_OR_RETURN(value,
                             ResourceValue(in.pod, nullptr, file.resource_field_ref(), in.places));
    } else {
      SKIFF_ASSIGN_OR_RETURN(value, FieldValue(in.pod, file.field_ref().field_path(), in.places));
    }
    (*out)[file.path()] = {std::move(value),
                           file.has_mode() ? static_cast<mode_t>(file.mode()) : mode};
  }
  return absl::OkStatus();
}

// Whom all containers run as; none if they differ, or leave it to their images.
std::optional<uid_t> UserOfAll(const corev1::PodSpec& spec) {
  std::set<int64_t> users;
  const auto add = [&](const corev1::Container& container) {
    const auto& own = container.security_context();
    const auto& pod = spec.security_context();
    users.insert(own.has_run_as_user()   ? own.run_as_user()
                 : pod.has_run_as_user() ? pod.run_as_user()
                                         : -1);
  };
  for (const corev1::Container& container : spec.init_containers()) add(container);
  for (const corev1::Container& container : spec.containers()) add(container);
  if (users.size() != 1 || *users.begin() < 0) return std::nullopt;
  return static_cast<uid_t>(*users.begin());
}

// Only those who need it can read it, if it is known who they are.
VolumeFile CredentialFile(const Context& in, std::string content, mode_t mode) {
  const std::optional<uid_t> user =
      Rootless() && in.places.on_host ? std::nullopt : UserOfAll(in.pod.spec());
  return {std::move(content), user || GroupOf(in.pod) ? 0600 : mode, user};
}

absl::Status AddToken(const Context& in, const corev1::ServiceAccountTokenProjection& source,
                      mode_t mode, VolumeFiles* out) {
  if (in.places.volumes_dir.empty()) return absl::OkStatus();
  const auto found = in.references.find(TokenReference(source));
  if (found == in.references.end() || found->second == nullptr) {
    return absl::NotFoundError(absl::StrCat("the API gave no token for the service account \"",
                                            in.pod.spec().service_account_name(), "\""));
  }
  const auto& request = found->second->As<authenticationv1::TokenRequest>();
  (*out)[source.path()] = CredentialFile(in, request.status().token(), mode);
  return absl::OkStatus();
}

absl::Status AddPodCertificate(const Context& in, const corev1::PodCertificateProjection& source,
                               const std::string& reference, mode_t mode, VolumeFiles* out) {
  if (in.places.volumes_dir.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const PodCredential credential, CredentialFor(reference, in.references));
  const auto add = [&](const std::string& path, const std::string& content) {
    if (!path.empty()) (*out)[path] = CredentialFile(in, content, mode);
  };
  add(source.credential_bundle_path(), credential.key_pem + credential.chain_pem);
  add(source.key_path(), credential.key_pem);
  add(source.certificate_chain_path(), credential.chain_pem);
  return absl::OkStatus();
}

absl::Status AddProjection(const Context& in, const corev1::Volume& volume, int index, mode_t mode,
                           VolumeFiles* out) {
  const corev1::VolumeProjection& source = volume.volume_source().projected().sources(index);
  if (source.has_config_map()) {
    return AddEntries(in, "configmaps", source.config_map().local_object_reference().name(),
                      source.config_map(), mode, out);
  }
  if (source.has_secret()) {
    return AddEntries(in, "secrets", source.secret().local_object_reference().name(),
                      source.secret(), mode, out);
  }
  if (source.has_downward_api()) return AddFields(in, source.downward_api(), mode, out);
  if (source.has_service_account_token()) {
    return AddToken(in, source.service_account_token(), mode, out);
  }
  if (source.has_pod_certificate()) {
    return AddPodCertificate(in, source.pod_certificate(),
                             PodCertificateReference(volume.name(), index), mode, out);
  }
  if (source.has_cluster_trust_bundle()) {
    SKIFF_ASSIGN_OR_RETURN(std::string anchors,
                           TrustAnchorsFor(source.cluster_trust_bundle(), in.references));
    (*out)[source.cluster_trust_bundle().path()] = CredentialFile(in, std::move(anchors), mode);
  }
  return absl::OkStatus();
}

// The files of a volume that follows objects; nothing if it is another kind of volume.
absl::StatusOr<std::optional<VolumeFiles>> FilesOf(const Context& in,
                                                   const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  const auto mode_of = [](const auto& with) {
    return static_cast<mode_t>(with.has_default_mode() ? with.default_mode() : 0644);
  };
  VolumeFiles out;
  if (source.has_config_map()) {
    const auto& config = source.config_map();
    SKIFF_RETURN_IF_ERROR(AddEntries(in, "configmaps", config.local_object_reference().name(),
                                     config, mode_of(config), &out));
  } else if (source.has_secret()) {
    const auto& secret = source.secret();
    SKIFF_RETURN_IF_ERROR(
        AddEntries(in, "secrets", secret.secret_name(), secret, mode_of(secret), &out));
  } else if (source.has_downward_api()) {
    SKIFF_RETURN_IF_ERROR(
        AddFields(in, source.downward_api(), mode_of(source.downward_api()), &out));
  } else if (source.has_projected()) {
    for (int i = 0; i < source.projected().sources_size(); ++i) {
      SKIFF_RETURN_IF_ERROR(AddProjection(in, volume, i, mode_of(source.projected()), &out));
    }
  } else {
    return std::optional<VolumeFiles>();
  }
  return std::optional(std::move(out));
}

bool IsTmpfs(const std::string& path) {
  struct statfs info;
  return statfs(path.c_str(), &info) == 0 && info.f_type == TMPFS_MAGIC;
}

// Once: after that its modes and owners are the containers' own.
absl::Status MakeEmptyDir(const corev1::Volume& volume, const std::string& dir,
                          std::optional<int64_t> group, const TmpfsOptions& options) {
  const corev1::EmptyDirVolumeSource& source = volume.volume_source().empty_dir();
  if (!source.medium().empty() && source.medium() != "Memory") {
    return absl::InvalidArgumentError(
        absl::StrCat("emptyDir.medium \"", source.medium(),
                     "\" is not supported by this node: leave it out or use Memory"));
  }
  if (source.medium() == "Memory" && !Rootless()) {
    absl::Status error;
    if (runtime::IsMountRoot(dir, &error) && IsTmpfs(dir)) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(error);  // A second tmpfs would hide the files of the first.
    SKIFF_RETURN_IF_ERROR(MakeDir(dir, 0777));
    SKIFF_ASSIGN_OR_RETURN(const api::Quantity limit,
                           api::Quantity::FromProto(source.size_limit()));
    // Sticky, as the kernel makes them and kubelets leave them.
    std::string data = group ? absl::StrCat("mode=3777,gid=", *group) : "mode=1777";
    if (limit.Value() > 0) absl::StrAppend(&data, ",size=", limit.Value());
    data += options.MountData();
    const unsigned long flags = MS_NOSUID | MS_NODEV | options.flags;
    if (mount("tmpfs", dir.c_str(), "tmpfs", flags, data.c_str()) != 0) {
      return ErrnoStatus(errno, "mount a tmpfs");
    }
    return absl::OkStatus();
  }
  if (access(dir.c_str(), F_OK) == 0) return absl::OkStatus();
  if (errno == ENOENT) unlink(dir.c_str());  // A link into a kubelet directory that was removed.
  const std::string whole = dir + "..new";   // No volume has such a name.
  SKIFF_RETURN_IF_ERROR(MakeDir(whole, 0777));
  if (group) {
    if (chown(whole.c_str(), static_cast<uid_t>(-1), runtime::MappedId(*group)) != 0) {
      return ErrnoStatus(errno, absl::StrCat("fsGroup ", *group));
    }
    chmod(whole.c_str(), 02777);
  }
  SKIFF_RETURN_IF_ERROR(options.ApplyToDirectory(whole));
  if (options.flags != 0) SKIFF_RETURN_IF_ERROR(runtime::RecordMountFlags(dir, options.flags));
  return rename(whole.c_str(), dir.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, dir);
}

// A `process` container of root gets the ServiceAccount volume only on a path that the host has.
bool IsUnmountableTokenVolume(const corev1::Pod& pod, const PodPlaces& places,
                              const corev1::Volume& volume) {
  if (!places.on_host || geteuid() != 0 || !absl::StartsWith(volume.name(), "kube-api-access-")) {
    return false;
  }
  const auto cannot_mount = [&volume](const corev1::Container& container) {
    const auto& mounts = container.volume_mounts();
    return std::all_of(mounts.begin(), mounts.end(), [&volume](const corev1::VolumeMount& mount) {
      return mount.name() != volume.name() ||
             (mount.sub_path().empty() && mount.sub_path_expr().empty() &&
              access(mount.mount_path().c_str(), F_OK) != 0);
    });
  };
  const corev1::PodSpec& spec = pod.spec();
  return spec.ephemeral_containers().empty() &&
         std::all_of(spec.init_containers().begin(), spec.init_containers().end(), cannot_mount) &&
         std::all_of(spec.containers().begin(), spec.containers().end(), cannot_mount);
}

absl::StatusOr<std::string> MakeVolume(const Context& in, const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  const std::string dir = absl::StrCat(in.places.volumes_dir, "/", volume.name());
  if (IsStorageVolume(volume)) return SetUpStorageVolume(in.pod, volume, in.places, in.references);
  if (IsUnmountableTokenVolume(in.pod, in.places, volume)) return dir;
  if (in.places.volumes_dir.empty()) {
    SKIFF_RETURN_IF_ERROR(FilesOf(in, volume).status());
    return dir;
  }
  SKIFF_ASSIGN_OR_RETURN(const TmpfsOptions tmpfs,
                         TmpfsOptionsOf(in.pod, volume.name(), in.places.on_host));
  if (source.has_image()) {
    if (!in.places.on_host) return dir;  // The runtime mounts the image itself.
    return absl::InvalidArgumentError(
        "pods of runtimeClassName process cannot mount an image: use runtimeClassName linux");
  }
  if (source.has_host_path()) return SetUpHostPath(source.host_path(), in.places);
  if (source.has_empty_dir()) {
    std::string place = dir;
    if (source.empty_dir().medium().empty()) {
      SKIFF_ASSIGN_OR_RETURN(place, PlaceOnPodDisk(in.pod, in.places, dir));
    }
    SKIFF_RETURN_IF_ERROR(
        runtime::AsFileOwner([&] { return MakeEmptyDir(volume, place, GroupOf(in.pod), tmpfs); }));
    in.places.warn("FailedKubeletPath", ExposeEmptyDir(in.places, volume.name()));
    return place;
  }
  SKIFF_ASSIGN_OR_RETURN(const auto files, FilesOf(in, volume));
  if (!files) {
    return absl::InvalidArgumentError(
        "this node does not support its source: use emptyDir, hostPath, configMap, secret, "
        "downwardAPI, projected, image, persistentVolumeClaim, ephemeral, csi or nfs");
  }
  SKIFF_RETURN_IF_ERROR(
      runtime::AsFileOwner([&] { return PublishFiles(dir, *files, GroupOf(in.pod)); }));
  return dir;
}

// A place in a volume; its directories are made.
absl::StatusOr<UniqueFd> OpenSubPath(const std::string& volume, const std::string& sub_path) {
  const UniqueFd root(open(volume.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  struct stat info {};
  if (!root.valid() || fstat(root.get(), &info) != 0) return ErrnoStatus(errno, volume);
  std::string so_far;
  UniqueFd at = OpenInVolume(root.get(), "", O_PATH);
  for (const absl::string_view part : absl::StrSplit(sub_path, '/', absl::SkipEmpty())) {
    absl::StrAppend(&so_far, so_far.empty() ? "" : "/", part);
    UniqueFd next = OpenInVolume(root.get(), so_far, O_PATH);
    if (!next.valid() && errno == ENOENT) {
      const bool made = mkdirat(at.get(), std::string(part).c_str(), 0755) == 0;
      if (!made && errno != EEXIST) {
        return ErrnoStatus(errno, absl::StrCat("make subPath \"", sub_path, "\""));
      }
      next = OpenInVolume(root.get(), so_far, O_PATH);
      // Who may write to the volume may write there.
      if (made && next.valid()) {
        chmod(absl::StrCat("/proc/self/fd/", next.get()).c_str(), info.st_mode & 07777);
      }
    }
    if (!next.valid() && errno == EXDEV) {
      return absl::InvalidArgumentError(
          absl::StrCat("subPath \"", sub_path, "\" leads out of its volume"));
    }
    if (!next.valid()) return ErrnoStatus(errno, absl::StrCat("subPath \"", sub_path, "\""));
    at = std::move(next);
  }
  return at;
}

absl::Status MountFailure(const corev1::Volume& volume, const absl::Status& why) {
  absl::Status out = absl::InvalidArgumentError(absl::StrCat(
      "MountVolume.SetUp failed for volume \"", volume.name(), "\" : ", why.message()));
  out.SetPayload(kMountFailure, absl::Cord());
  return out;
}

}  // namespace

absl::StatusOr<std::map<std::string, std::string>> MakeVolumes(const corev1::Pod& pod,
                                                               const PodPlaces& places,
                                                               const References& references) {
  std::map<std::string, std::string> out;
  const auto& volumes = pod.spec().volumes();
  const bool needs_dir =
      !places.on_host || !std::all_of(volumes.begin(), volumes.end(), [&](const auto& volume) {
        return IsUnmountableTokenVolume(pod, places, volume);
      });
  if (needs_dir && !places.volumes_dir.empty()) {
    SKIFF_RETURN_IF_ERROR(MakeVolumesDir(places.volumes_dir));
  }
  const std::set<std::string> mounted = UsedVolumes(pod.spec());
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (!mounted.contains(volume.name())) continue;
    auto made = MakeVolume({pod, places, references}, volume);
    const std::string before = absl::StrCat(places.volumes_dir, "/", volume.name());
    if (made.ok()) {
      out[volume.name()] = *std::move(made);
    } else if (!places.volumes_dir.empty() && !IsStorageVolume(volume) &&
               access((before + "/..data").c_str(), F_OK) == 0) {
      out[volume.name()] = before;  // What it showed last.
    } else {
      return MountFailure(volume, made.status());
    }
  }
  return out;
}

void MakeEmptyDirsForDrivers(const corev1::Pod& pod, const PodPlaces& places) {
  if (places.host_paths == nullptr || !HasStorageVolumes(pod.spec())) return;
  const std::set<std::string> mounted = UsedVolumes(pod.spec());
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (!volume.volume_source().has_empty_dir() || !mounted.contains(volume.name())) continue;
    if (!MakeVolumesDir(places.volumes_dir).ok()) return;
    MakeVolume({pod, places, References()}, volume).IgnoreError();
  }
}

absl::StatusOr<std::string> SetUpHostPath(const corev1::HostPathVolumeSource& source,
                                          const PodPlaces& places) {
  std::string path = source.path();
  if (places.host_paths != nullptr) {
    SKIFF_ASSIGN_OR_RETURN(path, places.host_paths->Resolve(path));
    const std::string named = NormalizedPath(source.path());
    if (IsPathWithin(named, kKubeletDir) || IsPathWithin(kKubeletDir, named)) {
      places.warn("FailedKubeletPath", ExposeRegisteredVolumes(*places.host_paths));
    }
  }
  const std::string& type = source.type();
  std::error_code error;
  if (type.empty() || type == "DirectoryOrCreate") {
    fs::path made;
    for (const fs::path& part : fs::path(path)) {
      made /= part;
      if (!fs::exists(made, error) && fs::create_directory(made, error)) chmod(made.c_str(), 0755);
      if (error) return ErrnoStatus(error.value(), absl::StrCat("hostPath ", path));
    }
  } else if (type == "FileOrCreate") {
    const bool existed = fs::exists(path, error);
    const UniqueFd made(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644));
    if (!made.valid()) return ErrnoStatus(errno, absl::StrCat("hostPath ", path));
    if (!existed) fchmod(made.get(), 0644);  // Past the process's umask.
  }
  struct stat info;
  if (stat(path.c_str(), &info) != 0) {
    return absl::NotFoundError(
        absl::StrCat("hostPath type check failed: ", path, " does not exist on this machine"));
  }
  struct Kind {
    const char* type;
    mode_t format;
    const char* name;
  };
  static constexpr Kind kKinds[] = {{"Directory", S_IFDIR, "directory"},
                                    {"DirectoryOrCreate", S_IFDIR, "directory"},
                                    {"File", S_IFREG, "file"},
                                    {"FileOrCreate", S_IFREG, "file"},
                                    {"Socket", S_IFSOCK, "socket file"},
                                    {"CharDevice", S_IFCHR, "character device"},
                                    {"BlockDevice", S_IFBLK, "block device"}};
  for (const Kind& kind : kKinds) {
    if (type == kind.type && (info.st_mode & S_IFMT) != kind.format) {
      return absl::InvalidArgumentError(
          absl::StrCat("hostPath type check failed: ", path, " is not a ", kind.name));
    }
  }
  return path;
}

std::set<std::string> UsedVolumes(const corev1::PodSpec& spec) {
  std::set<std::string> out;
  const auto visit = [&out](const auto& container) {
    for (const corev1::VolumeMount& mount : container.volume_mounts()) out.insert(mount.name());
    for (const corev1::VolumeDevice& device : container.volume_devices()) out.insert(device.name());
  };
  for (const corev1::Container& container : spec.init_containers()) visit(container);
  for (const corev1::Container& container : spec.containers()) visit(container);
  for (const corev1::EphemeralContainer& added : spec.ephemeral_containers()) {
    visit(added.ephemeral_container_common());
  }
  return out;
}

absl::Status MakeVolumesDir(const std::string& dir) { return MakeDir(dir, 0700); }

bool IsMountFailure(const absl::Status& status) {
  return status.GetPayload(kMountFailure).has_value();
}

absl::Status UpdateVolumes(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references) {
  absl::Status result;
  if (places.volumes_dir.empty()) return result;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const std::string dir = absl::StrCat(places.volumes_dir, "/", volume.name());
    if (IsStorageVolume(volume) || IsUnmountableTokenVolume(pod, places, volume)) continue;
    if (access(dir.c_str(), F_OK) != 0) continue;  // Not made yet.
    const auto files = FilesOf({pod, places, references}, volume);
    absl::Status updated = files.status();
    if (files.ok() && *files) {
      updated = runtime::AsFileOwner([&] { return PublishFiles(dir, **files, GroupOf(pod)); });
    }
    // An older release may have started the pod.
    if (volume.volume_source().has_empty_dir()) updated = ExposeEmptyDir(places, volume.name());
    if (!updated.ok()) result.Update(MountFailure(volume, updated));
  }
  return result;
}

corev1::PodSpec MountableSpec(const corev1::Pod& pod, const PodPlaces& places) {
  corev1::PodSpec spec = pod.spec();
  for (int i = spec.volumes_size() - 1; i >= 0; --i) {
    if (IsUnmountableTokenVolume(pod, places, spec.volumes(i))) {
      spec.mutable_volumes()->DeleteSubrange(i, 1);
    }
  }
  return spec;
}

std::vector<std::string> VolumeReferencesOf(const corev1::PodSpec& spec) {
  std::set<std::string> out;
  const auto config = [&](const auto& source) {
    out.insert("configmaps/" + source.local_object_reference().name());
  };
  for (const corev1::Volume& volume : spec.volumes()) {
    const auto& source = volume.volume_source();
    if (IsStorageVolume(volume)) out.insert(StorageReference(volume));
    if (source.has_config_map()) config(source.config_map());
    if (source.has_secret()) out.insert("secrets/" + source.secret().secret_name());
    for (int i = 0; i < source.projected().sources_size(); ++i) {
      const corev1::VolumeProjection& part = source.projected().sources(i);
      if (part.has_cluster_trust_bundle()) out.insert(kTrustBundlesReference);
      if (part.has_pod_certificate()) out.insert(PodCertificateReference(volume.name(), i));
      if (part.has_config_map()) config(part.config_map());
      if (part.has_service_account_token()) {
        out.insert(TokenReference(part.service_account_token()));
      }
      if (part.has_secret()) {
        out.insert("secrets/" + part.secret().local_object_reference().name());
      }
    }
  }
  return {out.begin(), out.end()};
}

bool ShowsPodFields(const corev1::PodSpec& spec) {
  for (const corev1::Volume& volume : spec.volumes()) {
    const auto& source = volume.volume_source();
    if (source.has_downward_api()) return true;
    for (const corev1::VolumeProjection& part : source.projected().sources()) {
      if (part.has_downward_api()) return true;
    }
  }
  return false;
}

absl::Status RemoveVolumes(const std::string& dir) {
  if (access(dir.c_str(), F_OK) != 0 && errno == ENOENT) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(RemoveStaging(dir));
  SKIFF_RETURN_IF_ERROR(RemoveExposedVolumes(dir));
  SKIFF_RETURN_IF_ERROR(RemovePodDisk(dir));
  // RemoveTree never enters a mount. Most pods have none, and need no look at the mount table.
  if (runtime::RemoveTree(dir).ok()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(UnmountBelow(dir));
  return runtime::RemoveTree(dir);
}

UniqueFd OpenInVolume(int volume, const std::string& path, int flags) {
  open_how how{};
  how.flags = static_cast<uint64_t>(flags) | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS;
  return UniqueFd(static_cast<int>(
      syscall(SYS_openat2, volume, path.empty() ? "." : path.c_str(), &how, sizeof how)));
}

absl::Status StageSubPath(const std::string& volume, const std::string& sub_path,
                          const std::string& staging) {
  if (!CheckVolumePath(sub_path).ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("subPath \"", sub_path, "\" must be relative, without '..'"));
  }
  absl::StatusOr<UniqueFd> opened;
  SKIFF_RETURN_IF_ERROR(
      runtime::AsFileOwner([&] { return (opened = OpenSubPath(volume, sub_path)).status(); }));
  const UniqueFd place = *std::move(opened);
  struct stat info;
  if (fstat(place.get(), &info) != 0) return ErrnoStatus(errno, sub_path);
  std::error_code error;
  fs::create_directories(fs::path(staging).parent_path(), error);
  if (Rootless()) {  // The shim resolves this link; see open_source() in head/script.c.
    const fs::path resolved = fs::read_symlink(absl::StrCat("/proc/self/fd/", place.get()), error);
    unlink(staging.c_str());
    if (!error) fs::create_symlink("//" + resolved.string(), staging, error);
    return error ? ErrnoStatus(error.value(), staging) : absl::OkStatus();
  }
  if (S_ISDIR(info.st_mode)) {
    SKIFF_RETURN_IF_ERROR(MakeDir(staging, 0700));
  } else if (!UniqueFd(open(staging.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600)).valid()) {
    return ErrnoStatus(errno, staging);
  }
  const std::string source = absl::StrCat("/proc/self/fd/", place.get());
  if (mount(source.c_str(), staging.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0) {
    return ErrnoStatus(errno, absl::StrCat("mount subPath \"", sub_path, "\""));
  }
  return absl::OkStatus();
}

std::string StagingDir(const std::string& volumes_dir) {
  return absl::StrCat(volumes_dir, "/..staged");  // No volume's name begins with a dot.
}

absl::Status RemoveStaging(const std::string& volumes_dir) {
  const std::string dir = StagingDir(volumes_dir);
  if (access(dir.c_str(), F_OK) != 0 && errno == ENOENT) return absl::OkStatus();
  if (Rootless()) return runtime::RemoveTree(dir);
  for (const std::string& name : ListDirectory(dir)) {
    const std::string path = absl::StrCat(dir, "/", name);
    // Otherwise the unmount would propagate to the mounts below a shared source.
    // Not a mount any more: EINVAL.
    while (mount(nullptr, path.c_str(), nullptr, MS_REC | MS_SLAVE, nullptr) == 0 &&
           umount2(path.c_str(), UMOUNT_NOFOLLOW | MNT_DETACH) == 0) {
    }
    if (errno != EINVAL) {
      return ErrnoStatus(errno, absl::StrCat("unmount ", path));
    }
  }
  return runtime::RemoveTree(dir);
}

}  // namespace skiff::node
