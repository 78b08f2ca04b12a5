#include "node/containers/pod_spec.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <limits>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "api/pod_isolation.h"
#include "api/pod_resources.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "client/node_features.h"
#include "client/run_protocol.h"
#include "node/containers/fresh_tmpfs.h"
#include "node/containers/pod_env.h"
#include "node/containers/pod_files.h"
#include "node/pods/pids_limit.h"
#include "node/volumes/block_devices.h"
#include "node/volumes/host_path_mounts.h"
#include "node/volumes/missing_host_paths.h"
#include "node/volumes/mounts.h"
#include "node/volumes/pod_disk.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/volumes.h"

namespace skiff::node {
namespace {

void AddSecurity(const corev1::Pod& pod, const corev1::Container& container,
                 runtime::ContainerSpec* out) {
  const corev1::PodSecurityContext& whole = pod.spec().security_context();
  const corev1::SecurityContext& own = container.security_context();
  if (own.has_run_as_user()) {
    out->uid = own.run_as_user();
  } else if (whole.has_run_as_user()) {
    out->uid = whole.run_as_user();
  }
  if (own.has_run_as_group()) {
    out->gid = own.run_as_group();
  } else if (whole.has_run_as_group()) {
    out->gid = whole.run_as_group();
  }
  out->run_as_non_root =
      own.has_run_as_non_root() ? own.run_as_non_root() : whole.run_as_non_root();
  for (const int64_t group : whole.supplemental_groups()) {
    out->supplemental_groups.push_back(group);
  }
  if (whole.has_fs_group()) out->supplemental_groups.push_back(whole.fs_group());
  out->strict_groups = whole.supplemental_groups_policy() == "Strict";
  out->privileged = own.privileged();
  out->unmasked_proc = own.proc_mount() == "Unmasked";
  out->read_only_root = own.read_only_root_filesystem();
  out->allow_privilege_escalation =
      !own.has_allow_privilege_escalation() || own.allow_privilege_escalation();
  const auto& profile = own.has_seccomp_profile() ? own.seccomp_profile() : whole.seccomp_profile();
  out->seccomp_unconfined = profile.type() == "Unconfined";
  if (profile.type() == "Localhost") out->seccomp_profile = profile.localhost_profile();
  for (const std::string& name : own.capabilities().add()) out->add_capabilities.push_back(name);
  for (const std::string& name : own.capabilities().drop()) out->drop_capabilities.push_back(name);
}

// Objects are shown, not changed: kubelet mounts these read-only whatever the pod says.
bool HoldsApiObjects(const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  return source.has_config_map() || source.has_secret() || source.has_downward_api() ||
         source.has_projected();
}

bool IsReadOnly(const corev1::Volume& volume, const References& references) {
  if (const api::ObjectPtr bound = StorageObjectsOf(references, volume).volume) {
    const corev1::PersistentVolumeSpec& spec = bound->As<corev1::PersistentVolume>().spec();
    if (spec.persistent_volume_source().csi().read_only()) return true;
  }
  const corev1::VolumeSource& source = volume.volume_source();
  return HoldsApiObjects(volume) || source.has_image() ||
         source.persistent_volume_claim().read_only() || source.nfs().read_only() ||
         source.csi().read_only();
}

// Returns why the pod's containers can have neither Bidirectional mounts nor block devices, or "".
std::string WhyIsolatedFromHost(const corev1::Pod& pod, bool on_host) {
  if (Rootless()) return "without root, ";
  if (on_host) return "with runtimeClassName process, ";
  return api::WantsUserNamespace(pod.spec()) ? "with hostUsers: false, " : "";
}

// Also for the pod's other containers, which must receive the mounts even if they start first.
absl::Status ShareBidirectionalVolumes(const corev1::PodSpec& spec,
                                       const std::map<std::string, std::string>& volumes) {
  absl::Status result;
  const auto visit = [&](const auto& container) {
    for (const corev1::VolumeMount& mount : container.volume_mounts()) {
      if (mount.mount_propagation() != "Bidirectional" || !volumes.contains(mount.name())) continue;
      result.Update(MakeMountShared(volumes.at(mount.name())));
    }
  };
  for (const corev1::Container& container : spec.init_containers()) visit(container);
  for (const corev1::Container& container : spec.containers()) visit(container);
  for (const corev1::EphemeralContainer& added : spec.ephemeral_containers()) {
    visit(added.ephemeral_container_common());
  }
  return result;
}

absl::Status AddMounts(const corev1::Pod& pod, const corev1::Container& container,
                       const PodPlaces& places, const References& references,
                       runtime::ContainerSpec* out) {
  SKIFF_ASSIGN_OR_RETURN(const auto volumes, MakeVolumes(pod, places, references));
  const bool linked =
      !places.volumes_dir.empty() && WhyIsolatedFromHost(pod, places.on_host).empty();
  std::set<std::string> read_only;
  std::map<std::string, std::string> images;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (IsReadOnly(volume, references)) read_only.insert(volume.name());
    if (volume.volume_source().has_image()) {
      images[volume.name()] = volume.volume_source().image().reference();
    }
  }
  if (linked) {
    SKIFF_RETURN_IF_ERROR(ShareBidirectionalVolumes(pod.spec(), volumes));
    SKIFF_RETURN_IF_ERROR(AddBlockDevices(container, volumes, read_only, &out->devices));
  }
  for (const corev1::VolumeMount& mount : container.volume_mounts()) {
    const auto source = volumes.find(mount.name());
    if (source == volumes.end()) {
      return absl::NotFoundError(absl::StrCat("volume \"", mount.name(), "\" not found"));
    }
    runtime::Mount to;
    to.source = source->second;
    to.target = mount.mount_path();
    to.volume = mount.name();
    to.read_only = mount.read_only() || read_only.contains(mount.name());
    // Whoever did not ask for it can do without.
    to.optional = absl::StartsWith(mount.name(), "kube-api-access-");
    to.propagate_from_host = mount.mount_propagation() == "HostToContainer";
    to.propagate_to_host = linked && mount.mount_propagation() == "Bidirectional";
    const std::string sub_path =
        mount.sub_path_expr().empty() ? mount.sub_path() : Expand(mount.sub_path_expr(), out->env);
    if (const auto image = images.find(mount.name()); image != images.end()) {
      to.image = image->second;
      to.image_path = sub_path;
    } else if (!sub_path.empty() && !places.volumes_dir.empty()) {
      to.source = absl::StrCat(StagingDir(places.volumes_dir), "/", container.name(), ".",
                               out->mounts.size());
      const auto [root, path] = SkipOwnLogLink(source->second, sub_path, places);
      SKIFF_RETURN_IF_ERROR(StageSubPath(root, path, to.source));
    }
    out->mounts.push_back(std::move(to));
  }
  return AddHostPathMounts(container, volumes, places, out);
}

// Creates the mount point of `child` in the directory of `parent`, if it lies below that mount.
absl::Status MakeNestedMountPoint(const runtime::Mount& parent, const runtime::Mount& child) {
  const auto clean = [](const std::string& path) {
    return (std::filesystem::path("/") / path).lexically_normal();
  };
  const std::filesystem::path below = clean(child.target).lexically_relative(clean(parent.target));
  std::vector<std::string> parts;
  for (const std::filesystem::path& part : below) {
    if (part == "..") return absl::OkStatus();
    if (!part.empty() && part != ".") parts.push_back(part);
  }
  std::error_code error;
  const bool is_directory = std::filesystem::is_directory(child.source, error);
  std::string path = parent.source;
  for (const std::string& part : parts) {
    absl::StrAppend(&path, "/", part);
    if (std::filesystem::exists(path, error)) continue;
    const bool made =
        is_directory || &part != &parts.back()
            ? mkdir(path.c_str(), 0755) == 0 && chmod(path.c_str(), 0755) == 0
            : UniqueFd(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644)).valid();
    if (!made) return ErrnoStatus(errno, absl::StrCat("create the mount point ", child.target));
  }
  return absl::OkStatus();
}

// The runtime cannot create a mount point in a read-only volume, so the kubelet does it for the
// volumes whose content it owns. `mounts` begins with the container's volumeMounts.
absl::Status MakeNestedMountPoints(const corev1::Pod& pod, const corev1::Container& container,
                                   const std::vector<runtime::Mount>& mounts) {
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    // In any other volume, a link that a pod has made would lead to the host's files.
    if (!HoldsApiObjects(volume)) continue;
    for (int i = 0; i < container.volume_mounts_size(); ++i) {
      const corev1::VolumeMount& mount = container.volume_mounts(i);
      const bool whole = mount.sub_path().empty() && mount.sub_path_expr().empty();
      if (mount.name() != volume.name() || !whole) continue;
      for (const runtime::Mount& child : mounts) {
        SKIFF_RETURN_IF_ERROR(MakeNestedMountPoint(mounts[static_cast<size_t>(i)], child));
      }
    }
  }
  return absl::OkStatus();
}

// As the kubelet's: the more of the node's memory a Burstable container requests, the later the
// OOM killer picks it.
int OomScoreOf(const corev1::Container& container, const corev1::Pod& pod, int64_t node_bytes) {
  constexpr int kGuaranteed = -997;
  const std::string& qos = pod.status().qos_class();
  if (qos == "Guaranteed" || pod.spec().priority_class_name() == "system-node-critical") {
    return kGuaranteed;
  }
  if (qos == "BestEffort") return 1000;
  const auto request = [](const corev1::Container& of) {
    return AmountOf(of.resources().requests(), "memory", false);
  };
  int64_t bytes = request(container);
  // A sidecar is not killed before the containers that it serves.
  for (const corev1::Container& init : pod.spec().init_containers()) {
    if (init.name() != container.name() || init.restart_policy() != "Always") continue;
    int64_t least = std::numeric_limits<int64_t>::max();
    for (const corev1::Container& main : pod.spec().containers()) {
      least = std::min(least, request(main));
    }
    bytes = std::max(bytes, least);
  }
  const double share =
      static_cast<double>(bytes) / static_cast<double>(std::max<int64_t>(node_bytes, 1));
  return std::clamp(1000 - static_cast<int>(std::min(share, 1.0) * 1000), 1000 + kGuaranteed, 999);
}

runtime::Resources BoundsOf(const corev1::ResourceRequirements& resources) {
  runtime::Resources out;
  const int64_t cpu = AmountOf(resources.requests(), "cpu", true);
  out.cpu_shares = std::max<int64_t>(2, cpu * 1024 / 1000);
  out.cpu_quota_millis = AmountOf(resources.limits(), "cpu", true);
  out.memory_bytes = AmountOf(resources.limits(), "memory", false);
  return out;
}

std::string Unsupported(const std::string& field, const std::string& what) {
  return absl::StrCat(field, " is not supported by this node: ", what);
}

void CheckContainer(const corev1::Container& container, const std::string& path,
                    const std::string& isolated, std::vector<std::string>* out) {
  const auto& security = container.security_context();
  for (const corev1::VolumeMount& mount : container.volume_mounts()) {
    if (!isolated.empty() && mount.mount_propagation() == "Bidirectional") {
      out->push_back(Unsupported(path + ".volumeMounts.mountPropagation: Bidirectional",
                                 isolated + "mounts of the container stay its own"));
    }
  }
  if (!isolated.empty() && !container.volume_devices().empty()) {
    out->push_back(
        Unsupported(path + ".volumeDevices", isolated + "the container gets no block device"));
  }
  if (security.has_se_linux_options()) {
    out->push_back(Unsupported(path + ".securityContext.seLinuxOptions", "it is left out"));
  }
  if (security.app_armor_profile().type() == "Localhost") {
    out->push_back(
        Unsupported(path + ".securityContext.appArmorProfile: Localhost", "it is left out"));
  }
}

}  // namespace

std::vector<std::string> ReferencesOf(const corev1::PodSpec& spec) {
  const std::vector<std::string> volumes = VolumeReferencesOf(spec);
  std::set<std::string> out(volumes.begin(), volumes.end());
  const auto config = [&](const auto& source) {
    out.insert("configmaps/" + source.local_object_reference().name());
  };
  const auto secret = [&](const auto& source) {
    out.insert("secrets/" + source.local_object_reference().name());
  };
  const auto visit = [&](const auto& container) {
    for (const corev1::EnvFromSource& source : container.env_from()) {
      if (source.has_config_map_ref()) config(source.config_map_ref());
      if (source.has_secret_ref()) secret(source.secret_ref());
    }
    for (const corev1::EnvVar& variable : container.env()) {
      const corev1::EnvVarSource& from = variable.value_from();
      if (from.has_config_map_key_ref()) config(from.config_map_key_ref());
      if (from.has_secret_key_ref()) secret(from.secret_key_ref());
    }
  };
  for (const corev1::Container& container : spec.init_containers()) visit(container);
  for (const corev1::Container& container : spec.containers()) visit(container);
  for (const corev1::EphemeralContainer& added : spec.ephemeral_containers()) {
    visit(added.ephemeral_container_common());
  }
  return {out.begin(), out.end()};
}

std::vector<std::string> UnsupportedFields(const corev1::Pod& pod, bool on_host) {
  const std::string isolated = WhyIsolatedFromHost(pod, on_host);
  std::vector<std::string> out;
  const corev1::PodSpec& spec = pod.spec();
  for (const corev1::Container& container : spec.init_containers()) {
    CheckContainer(container, absl::StrCat("spec.initContainers[", container.name(), "]"), isolated,
                   &out);
  }
  for (const corev1::Container& container : spec.containers()) {
    CheckContainer(container, absl::StrCat("spec.containers[", container.name(), "]"), isolated,
                   &out);
  }
  return out;
}

runtime::Resources ResourcesOf(const corev1::Container& container, const corev1::Pod& pod) {
  runtime::Resources out = BoundsOf(container.resources());
  // A container sees only its own cgroup, so a limit of the whole pod is repeated there.
  const runtime::Resources whole = BoundsOf(pod.spec().resources());
  if (out.cpu_quota_millis == 0) out.cpu_quota_millis = whole.cpu_quota_millis;
  if (out.memory_bytes == 0) out.memory_bytes = whole.memory_bytes;
  return out;
}

runtime::PodSpec MakePodSpec(const corev1::Pod& pod, const PodPlaces& places) {
  runtime::PodSpec out;
  out.uid = pod.metadata().uid();
  out.name = pod.metadata().name();
  out.name_space = pod.metadata().namespace_();
  out.hostname = KernelNameOf(pod, places);
  out.host_network = pod.spec().host_network();
  out.no_network = api::HasNoNetwork(pod.metadata());
  // Without root, the pod shares Skiff's user namespace, and LimitationReporter says so.
  out.user_namespace = api::WantsUserNamespace(pod.spec()) && !Rootless();
  out.host_pid = pod.spec().host_pid();
  out.host_ipc = pod.spec().host_ipc();
  out.share_process_namespace = pod.spec().share_process_namespace();
  out.annotations.insert(pod.metadata().annotations().begin(), pod.metadata().annotations().end());
  for (const auto& sysctl : pod.spec().security_context().sysctls()) {
    out.sysctls[sysctl.name()] = sysctl.value();
  }
  out.log_dir = places.log_dir;
  if (pod.spec().has_resources()) out.resources = BoundsOf(pod.spec().resources());
  out.resources.pids = PidsLimitOf(pod).value_or(0);
  // Its share of the machine is that of all it asks for, in whatever place.
  const api::ResourceAmounts requests = api::PodRequests(pod.spec());
  const auto cpu = requests.find("cpu");
  out.resources.cpu_shares =
      cpu == requests.end() ? 2 : std::max<int64_t>(2, cpu->second.MilliValue() * 1024 / 1000);
  return out;
}

absl::StatusOr<runtime::ContainerSpec> MakeContainerSpec(const corev1::Pod& pod,
                                                         const corev1::Container& container,
                                                         int attempt, const PodPlaces& places,
                                                         const References& references) {
  runtime::ContainerSpec out;
  out.name = container.name();
  out.attempt = attempt;
  out.image = container.image();
  out.termination_message_path = container.termination_message_path();
  out.message_from_log = container.termination_message_policy() == "FallbackToLogsOnError";
  out.tty = container.tty();
  out.stdin = container.stdin();
  out.stdin_once = container.stdin_once();
  out.resources = ResourcesOf(container, pod);
  out.resources.oom_score_adj = OomScoreOf(container, pod, places.node_memory_bytes);
  for (const corev1::EphemeralContainer& added : pod.spec().ephemeral_containers()) {
    if (added.ephemeral_container_common().name() == container.name()) {
      out.target = added.target_container_name();
    }
  }
  AddSecurity(pod, container, &out);
  SKIFF_ASSIGN_OR_RETURN(out.env, EnvironmentOf(pod, container, places, references));
  out.working_dir = container.working_dir();
  for (const std::string& word : container.command()) out.command.push_back(Expand(word, out.env));
  for (const std::string& word : container.args()) out.args.push_back(Expand(word, out.env));
  const bool is_sandbox = IsSandboxInit(out.command);
  out.owns_working_dir = is_sandbox || client::IsRunPod(pod.metadata());
  // A privileged sandbox may run Docker, whose VOLUME cannot be on overlayfs.
  out.keeps_image_volumes = (is_sandbox && !out.privileged) ||
                            api::PodAnnotation(pod, client::kKeepVolumesAnnotation) == "true";
  SKIFF_ASSIGN_OR_RETURN(out.scratch_dir, MakeScratchDir(pod, places, out.name, attempt));
  SKIFF_RETURN_IF_ERROR(CheckHostPathsExist(pod, places));
  SKIFF_RETURN_IF_ERROR(AddMounts(pod, container, places, references, &out));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Mount> files,
                         MakePodFiles(pod, container, places));
  out.mounts.insert(out.mounts.end(), files.begin(), files.end());
  if (!places.volumes_dir.empty()) {
    SKIFF_RETURN_IF_ERROR(MakeNestedMountPoints(pod, container, out.mounts));
  }
  SKIFF_RETURN_IF_ERROR(UseFreshTmpfs(pod, places.on_host, &out));
  return out;
}

}  // namespace skiff::node
