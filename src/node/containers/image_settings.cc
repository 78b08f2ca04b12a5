#include "node/containers/image_settings.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "base/status.h"
#include "runtime/image/image_puller.h"
#include "runtime/image/volume_seed.h"
#include "runtime/linux/user.h"

namespace skiff::node {
namespace {

absl::Status BadAnnotation(const char* key, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("annotation ", key, ": ", problem));
}

// Resolves USER[:GROUP] as if it were the image's USER.
absl::StatusOr<runtime::User> LookUpUser(runtime::Image image, const char* key,
                                         const std::string& text) {
  image.user = text;
  absl::StatusOr<runtime::User> user = runtime::ResolveUser({}, image);
  if (!user.ok()) return BadAnnotation(key, user.status().message());
  return user;
}

absl::Status ApplyUser(const corev1::Pod& pod, const runtime::Image& image,
                       runtime::ContainerSpec* spec) {
  if (const std::string text = api::PodAnnotation(pod, api::kUserAnnotation); !text.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const runtime::User user, LookUpUser(image, api::kUserAnnotation, text));
    if (!spec->uid) spec->uid = user.uid;
    if (!spec->gid && spec->uid == user.uid) spec->gid = user.gid;
  }
  const std::set<std::string> groups =
      absl::StrSplit(api::PodAnnotation(pod, api::kGroupsAnnotation), ',', absl::SkipEmpty());
  constexpr size_t kMaxGroups = 100;
  if (groups.size() > kMaxGroups) return BadAnnotation(api::kGroupsAnnotation, "more than 100");
  if (!groups.empty() && spec->strict_groups) {
    return BadAnnotation(api::kGroupsAnnotation, "supplementalGroupsPolicy is Strict");
  }
  for (const std::string& name : groups) {
    SKIFF_ASSIGN_OR_RETURN(const runtime::User member,
                           LookUpUser(image, api::kGroupsAnnotation, "0:" + name));
    spec->supplemental_groups.push_back(member.gid);
  }
  return absl::OkStatus();
}

// The node writes as root, so only to volumes that the pod itself may fill.
bool MayBeSeeded(const corev1::VolumeSource& source) {
  return (source.has_persistent_volume_claim() && !source.persistent_volume_claim().read_only()) ||
         (source.has_empty_dir() && source.empty_dir().medium().empty());
}

// The mounts of `spec` begin with the container's volumeMounts.
absl::Status SeedVolumes(const corev1::Pod& pod, const corev1::Container& container,
                         const runtime::Image& image, const runtime::ContainerSpec& spec) {
  const std::set<std::string> names =
      absl::StrSplit(api::PodAnnotation(pod, api::kSeedVolumesAnnotation), ',', absl::SkipEmpty());
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (!names.contains(volume.name()) || MayBeSeeded(volume.volume_source())) continue;
    return BadAnnotation(api::kSeedVolumesAnnotation,
                         volume.name() + " is neither a writable claim nor an emptyDir on disk");
  }
  size_t place = 0;
  for (const corev1::VolumeMount& mount : container.volume_mounts()) {
    const std::string& source = spec.mounts.at(place++).source;
    if (!names.contains(mount.name()) || !mount.sub_path().empty() ||
        !mount.sub_path_expr().empty()) {
      continue;
    }
    const absl::Status seeded = runtime::SeedVolume(image, mount.mount_path(), source);
    if (seeded.ok()) continue;
    // Another code would be taken for a missing image, or for a container that has run.
    return absl::InternalError(absl::StrCat("cannot copy ", mount.mount_path(),
                                            " of the image into its volume: ", seeded.message()));
  }
  return absl::OkStatus();
}

}  // namespace

const runtime::ImageStore* ImagesOf(const NodeOptions& options, const runtime::Runtime& runtime) {
  const auto found = options.image_pullers.find(std::string(runtime.name()));
  return found == options.image_pullers.end() || found->second == nullptr ? nullptr
                                                                          : found->second->store();
}

absl::Status ApplyImageSettings(const NodeOptions& options, const runtime::Runtime& runtime,
                                const corev1::Pod& pod, const corev1::Container& container,
                                runtime::ContainerSpec* spec) {
  const char* asked = nullptr;
  for (const char* key :
       {api::kSeedVolumesAnnotation, api::kGroupsAnnotation, api::kUserAnnotation}) {
    if (!api::PodAnnotation(pod, key).empty()) asked = key;
  }
  if (asked == nullptr || !runtime.RunsProcesses()) return absl::OkStatus();
  const runtime::ImageStore* images = ImagesOf(options, runtime);
  if (images == nullptr) return BadAnnotation(asked, "the pod's RuntimeClass has no images");
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, images->Find(spec->image));
  SKIFF_RETURN_IF_ERROR(ApplyUser(pod, image, spec));
  return SeedVolumes(pod, container, image, *spec);
}

}  // namespace skiff::node
