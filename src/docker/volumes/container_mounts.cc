#include "docker/volumes/container_mounts.h"

#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/fresh_tmpfs.h"
#include "api/quantity.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"

namespace skiff::docker {
namespace {

constexpr char kMountsAnnotation[] = "docker.skiff.dev/mounts";

std::vector<MountRequest> MountsOf(const Container& container) {
  std::vector<MountRequest> mounts;
  if (container.object == nullptr) return mounts;
  const Json records = JsonAnnotation(container.object->meta(), kMountsAnnotation);
  for (const Json& record : records.items()) mounts.push_back(MountFromJson(record));
  return mounts;
}

void AppendToAnnotation(const char* key, const char* separator, const std::string& entry,
                        corev1::Pod* pod) {
  std::string& value = (*pod->mutable_metadata()->mutable_annotations())[key];
  absl::StrAppend(&value, value.empty() ? "" : separator, entry);
}

corev1::Volume* NewPodVolume(corev1::Pod* pod) {
  corev1::Volume* volume = pod->mutable_spec()->add_volumes();
  volume->set_name(absl::StrCat("mount-", pod->spec().volumes_size()));
  return volume;
}

void MountPodVolume(const std::string& volume, const MountRequest& request, corev1::Pod* pod) {
  corev1::VolumeMount* mount = pod->mutable_spec()->mutable_containers(0)->add_volume_mounts();
  mount->set_name(volume);
  mount->set_mount_path(request.target);
  if (request.read_only) mount->set_read_only(true);
  if (!request.sub_path.empty()) mount->set_sub_path(request.sub_path);
  if (absl::EndsWith(request.propagation, "slave")) mount->set_mount_propagation("HostToContainer");
  if (absl::EndsWith(request.propagation, "shared")) mount->set_mount_propagation("Bidirectional");
}

void AddTmpfs(const MountRequest& mount, corev1::Pod* pod) {
  corev1::Volume* volume = NewPodVolume(pod);
  corev1::EmptyDirVolumeSource* source = volume->mutable_volume_source()->mutable_empty_dir();
  source->set_medium("Memory");
  if (mount.size_bytes > 0) {
    *source->mutable_size_limit() = api::Quantity::FromInt(mount.size_bytes).ToProto();
  }
  AppendToAnnotation(api::kFreshTmpfsAnnotation, ",", volume->name(), pod);
  AppendToAnnotation(api::kTmpfsOptionsAnnotation, " ",
                     absl::StrCat(volume->name(), ":", absl::StrJoin(mount.tmpfs_options, ",")),
                     pod);
  MountPodVolume(volume->name(), mount, pod);
}

// Returns the name of the pod's volume for the claim, which several mounts share.
std::string PodVolumeOfClaim(const std::string& claim, corev1::Pod* pod) {
  for (const corev1::Volume& volume : pod->spec().volumes()) {
    if (volume.volume_source().persistent_volume_claim().claim_name() == claim) {
      return volume.name();
    }
  }
  corev1::Volume* volume = NewPodVolume(pod);
  volume->mutable_volume_source()->mutable_persistent_volume_claim()->set_claim_name(claim);
  return volume->name();
}

}  // namespace

ContainerMounts::ContainerMounts(const Context& context, Containers* containers,
                                 VolumeStore* volumes)
    : context_(context), containers_(containers), volumes_(volumes) {
  containers_->AddHooks(this);
}

absl::Status ContainerMounts::Complete(MountRequests* requests) {
  const auto add = [&mounts = requests->mounts](const MountRequest& mount) {
    const auto same = [&mount](const MountRequest& other) { return other.target == mount.target; };
    if (absl::c_none_of(mounts, same)) mounts.push_back(mount);
  };
  // Of two containers with one target, the later one wins.
  absl::c_reverse(requests->volumes_from);
  for (const std::string& entry : requests->volumes_from) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(entry, ':');
    const absl::StatusOr<ContainerPtr> other = containers_->Find(parts.first);
    if (!other.ok() || !(parts.second.empty() || parts.second == "ro" || parts.second == "rw")) {
      return absl::InvalidArgumentError(
          absl::StrCat("invalid HostConfig.VolumesFrom \"", entry,
                       "\": ", other.ok() ? "the mode is not ro or rw" : other.status().message()));
    }
    for (MountRequest& mount : MountsOf(**other)) {
      mount.read_only |= parts.second == "ro";
      mount.no_copy = true;
      if (mount.type != "tmpfs") add(mount);
    }
  }
  for (const std::string& target : requests->image_volumes) {
    MountRequest mount;
    mount.type = "volume";
    mount.target = target;
    add(mount);
  }
  return absl::OkStatus();
}

absl::Status ContainerMounts::AddBind(const MountRequest& mount, corev1::Pod* pod) {
  if (absl::EndsWith(mount.propagation, "shared") &&
      !pod->spec().containers(0).security_context().privileged()) {
    return Unsupported("bind propagation " + mount.propagation, "it needs a privileged container");
  }
  // Clients mount the standard path to reach the daemon that runs them, whatever its socket is.
  const bool is_socket =
      mount.source == "/var/run/docker.sock" || mount.source == "/run/docker.sock";
  corev1::Volume* volume = NewPodVolume(pod);
  corev1::HostPathVolumeSource* source = volume->mutable_volume_source()->mutable_host_path();
  source->set_path(is_socket ? context_.socket_path : mount.source);
  if (!is_socket && access(mount.source.c_str(), F_OK) != 0 && errno == ENOENT) {
    if (!mount.creates_source) {
      return absl::InvalidArgumentError(
          "invalid mount config for type \"bind\": bind source path does not exist: " +
          mount.source);
    }
    source->set_type("DirectoryOrCreate");
  }
  PinToLocalNode(context_, pod);
  MountPodVolume(volume->name(), mount, pod);
  return absl::OkStatus();
}

absl::Status ContainerMounts::AddVolume(const Container& container, MountRequest* mount,
                                        corev1::Pod* pod) {
  mount->removable |= mount->source.empty();
  SKIFF_ASSIGN_OR_RETURN(
      const Volume volume,
      volumes_->Ensure(mount->source, mount->labels, mount->driver_options, container.id));
  mount->source = volume.name;
  if (!volume.bound_directory().empty()) {
    MountRequest bind = *mount;
    bind.source = volume.bound_directory();
    bind.creates_source = false;
    return AddBind(bind, pod);
  }
  // A container may combine any named volumes, so they must all be on one node. Compose passes
  // anonymous volumes on to a service's next container, which may have other mounts.
  if (!volume.anonymous() || container.labels.contains("com.docker.compose.project")) {
    PinToLocalNode(context_, pod);
  }
  const std::string name = PodVolumeOfClaim(volume.claim->meta().name(), pod);
  if (!mount->no_copy) AppendToAnnotation(api::kSeedVolumesAnnotation, ",", name, pod);
  MountPodVolume(name, *mount, pod);
  return absl::OkStatus();
}

absl::Status ContainerMounts::Configure(const Container& container, corev1::Pod* pod) {
  SKIFF_ASSIGN_OR_RETURN(MountRequests requests, ParseMountRequests(container));
  SKIFF_RETURN_IF_ERROR(Complete(&requests));
  std::vector<Json> records;
  for (MountRequest& mount : requests.mounts) {
    if (mount.type == "bind") SKIFF_RETURN_IF_ERROR(AddBind(mount, pod));
    if (mount.type == "volume") SKIFF_RETURN_IF_ERROR(AddVolume(container, &mount, pod));
    if (mount.type == "tmpfs") AddTmpfs(mount, pod);
    if (mount.listed) records.push_back(MountToJson(mount));
  }
  if (records.empty()) return absl::OkStatus();
  (*pod->mutable_metadata()->mutable_annotations())[kMountsAnnotation] =
      ToJson(std::move(records)).ToString();
  return absl::OkStatus();
}

void ContainerMounts::Adopt(const Container& container) {
  for (const MountRequest& mount : MountsOf(container)) {
    if (mount.type != "volume") continue;
    if (const absl::Status added = volumes_->AddUser(mount.source, container.id); !added.ok()) {
      context_.log.Warning("container %s: %s", container.name, added.message());
    }
  }
}

absl::Status ContainerMounts::BeforeStart(const Container& container) {
  for (const MountRequest& mount : MountsOf(container)) {
    if (mount.type != "volume") continue;
    context_.events->Publish({"volume",
                              "mount",
                              mount.source,
                              {{"container", container.id},
                               {"destination", mount.target},
                               {"driver", "local"},
                               {"read/write", mount.read_only ? "false" : "true"}}});
  }
  return absl::OkStatus();
}

void ContainerMounts::AfterExit(const Container& container) {
  for (const MountRequest& mount : MountsOf(container)) {
    if (mount.type != "volume") continue;
    context_.events->Publish(
        {"volume", "unmount", mount.source, {{"container", container.id}, {"driver", "local"}}});
  }
}

void ContainerMounts::AfterRemove(const Container& container, bool remove_volumes) {
  const std::vector<MountRequest> mounts = MountsOf(container);
  for (const Volume& volume : volumes_->RemoveUser(container.id)) {
    const auto is_own = [&volume](const MountRequest& mount) {
      return mount.removable && mount.source == volume.name;
    };
    // After a failed create there is no record, and only the new anonymous volumes must go.
    const bool remove = container.object == nullptr
                            ? volume.anonymous() && volume.creator == container.id
                            : remove_volumes && absl::c_any_of(mounts, is_own);
    if (!remove || !volume.users.empty()) continue;
    if (const absl::Status removed = volumes_->Remove(volume.name); !removed.ok()) {
      context_.log.Warning("container %s: %s", container.name, removed.message());
    }
  }
}

void ContainerMounts::Inspect(const Container& container, Json* reply) {
  Json list = Json::Array();
  for (const MountRequest& mount : MountsOf(container)) {
    Json entry = JsonObject({{"Type", mount.type},
                             {"Source", mount.source},
                             {"Destination", mount.target},
                             {"Mode", mount.mode},
                             {"RW", !mount.read_only},
                             {"Propagation", mount.propagation}});
    if (mount.type == "volume") {
      const absl::StatusOr<Volume> volume = volumes_->Find(mount.source);
      entry.Member("Name") = ToJson(mount.source);
      entry.Member("Driver") = ToJson("local");
      entry.Member("Source") = ToJson(volume.ok() ? volumes_->MountpointOf(*volume) : "");
    }
    list.items().push_back(std::move(entry));
  }
  reply->Member("Mounts") = std::move(list);
}

std::optional<bool> ContainerMounts::Matches(const Container& container, absl::string_view filter,
                                             const std::string& value) {
  if (filter != "volume") return std::nullopt;
  return absl::c_any_of(MountsOf(container), [&value](const MountRequest& mount) {
    return mount.source == value || mount.target == value;
  });
}

}  // namespace skiff::docker
