#include "api/local_path.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::api {

std::optional<LocalPathVolume> LocalPathOf(const corev1::PersistentVolume& volume) {
  const corev1::CSIPersistentVolumeSource& csi = volume.spec().persistent_volume_source().csi();
  if (csi.driver() != kLocalPathDriver) return std::nullopt;
  const auto attribute = [&csi](const char* key) {
    const auto found = csi.volume_attributes().find(key);
    return found == csi.volume_attributes().end() ? std::string() : found->second;
  };
  return LocalPathVolume{csi.volume_handle(), attribute(kVolumeNodeKey),
                         attribute(kSharedDirectoryKey), attribute(kEnforceSizeKey) == "true"};
}

bool IsLocalPathHandle(absl::string_view handle) {
  constexpr size_t kLongestHandle = 63;  // The handle is the name part of an annotation key.
  return absl::StartsWith(handle, "pvc-") && handle.size() <= kLongestHandle &&
         handle.back() != '-' && std::all_of(handle.begin(), handle.end(), [](char c) {
           return absl::ascii_isalnum(c) || c == '-';
         });
}

bool HasMountedVolume(const corev1::Pod& pod, const corev1::Volume& volume) {
  const auto mounted = [&](const corev1::Container& container) {
    const corev1::ContainerStatus* status = FindContainerStatus(pod, container.name());
    return status != nullptr &&
           (absl::StartsWith(status->container_id(), "linux://") ||
            absl::StartsWith(status->container_id(), "process://")) &&
           std::any_of(
               container.volume_mounts().begin(), container.volume_mounts().end(),
               [&](const corev1::VolumeMount& mount) { return mount.name() == volume.name(); });
  };
  const corev1::PodSpec& spec = pod.spec();
  return std::any_of(spec.init_containers().begin(), spec.init_containers().end(), mounted) ||
         std::any_of(spec.containers().begin(), spec.containers().end(), mounted);
}

std::string LocalPathRejection(const storagev1::StorageClass& storage_class,
                               const corev1::PersistentVolumeClaim& claim) {
  const std::map<std::string, std::string> sorted(storage_class.parameters().begin(),
                                                  storage_class.parameters().end());
  for (const auto& [key, value] : sorted) {
    if (key == kEnforceSizeKey) {
      if (value != "true" && value != "false") {
        return absl::StrCat("parameter ", key, " must be true or false, not \"", value, "\"");
      }
      if (value == "true" && sorted.contains(kSharedDirectoryKey)) {
        return "the size of a volume in a sharedDirectory cannot be enforced; remove a parameter";
      }
      continue;
    }
    if (key != kSharedDirectoryKey) {
      return absl::StrCat("unknown parameter \"", key, "\"; the parameters are ", kEnforceSizeKey,
                          " and ", kSharedDirectoryKey);
    }
    if (!absl::StartsWith(value, "/")) {
      return absl::StrCat("parameter ", key, " must be an absolute path, not \"", value, "\"");
    }
  }
  if (!storage_class.mount_options().empty()) return "a directory takes no mountOptions";
  const corev1::PersistentVolumeClaimSpec& spec = claim.spec();
  if (spec.volume_mode() == "Block") return "volumeMode Block is not supported; use Filesystem";
  if (spec.has_data_source() || spec.has_data_source_ref()) {
    return "a dataSource is not supported; copy the data with a pod";
  }
  if (!spec.selector().match_labels().empty() || !spec.selector().match_expressions().empty()) {
    return "a claim with a selector can only bind to an existing PersistentVolume";
  }
  if (!spec.volume_attributes_class_name().empty()) {
    return "a volumeAttributesClassName is not supported";
  }
  return "";
}

MessagePtr MakeLocalPathClass() {
  auto out = std::make_unique<storagev1::StorageClass>();
  out->mutable_metadata()->set_name(kLocalPathClass);
  (*out->mutable_metadata()->mutable_annotations())["storageclass.kubernetes.io/is-default-class"] =
      "true";
  out->set_provisioner(kLocalPathDriver);
  out->set_reclaim_policy("Delete");
  out->set_volume_binding_mode("WaitForFirstConsumer");
  out->set_allow_volume_expansion(true);
  return out;
}

}  // namespace skiff::api
