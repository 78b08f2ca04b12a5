#include "node/eviction/eviction.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/pod_resources.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

constexpr char kDisk[] = "ephemeral-storage";
constexpr int32_t kSystemCritical = 2'000'000'000;  // Pods of that priority stay, whatever they do.

bool IsOnDisk(const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  return source.has_empty_dir() && source.empty_dir().medium().empty();
}

int64_t BytesOf(const api::QuantityProto& limit) {
  const auto quantity = api::Quantity::FromProto(limit);
  return quantity.ok() ? quantity->Value() : 0;
}

int64_t UseOf(const std::map<std::string, int64_t>& use, const std::string& name) {
  const auto it = use.find(name);
  return it == use.end() ? 0 : it->second;
}

}  // namespace

bool HasDiskLimits(const corev1::PodSpec& spec) {
  return std::any_of(spec.volumes().begin(), spec.volumes().end(),
                     [](const corev1::Volume& volume) {
                       return IsOnDisk(volume) &&
                              volume.volume_source().empty_dir().has_size_limit();
                     }) ||
         api::PodLimits(spec).contains(kDisk);
}

DiskUse MeasureDisk(const corev1::Pod& pod, const PodPlaces& places, runtime::Runtime* runtime) {
  DiskUse out;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    if (!IsOnDisk(volume)) continue;
    // The slash follows the link to a pod's own file system.
    out.volumes[volume.name()] =
        runtime::DiskUsage(absl::StrCat(places.volumes_dir, "/", volume.name(), "/"));
  }
  for (const auto* list : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *list) {
      out.containers[container.name()] =
          runtime->WrittenBytes(pod.metadata().uid(), container.name()) +
          runtime::DiskUsage(absl::StrCat(places.log_dir, "/", container.name()));
    }
  }
  return out;
}

std::optional<std::string> DiskExcess(const corev1::Pod& pod, const DiskUse& use) {
  if (pod.spec().priority() >= kSystemCritical) return std::nullopt;
  for (const corev1::Volume& volume : pod.spec().volumes()) {
    const api::QuantityProto& limit = volume.volume_source().empty_dir().size_limit();
    if (BytesOf(limit) <= 0 || UseOf(use.volumes, volume.name()) <= BytesOf(limit)) continue;
    return absl::StrCat("Usage of EmptyDir volume \"", volume.name(), "\" exceeds the limit \"",
                        limit.string(), "\". ");
  }
  int64_t total = 0;
  for (const auto* part : {&use.containers, &use.volumes}) {
    for (const auto& [name, bytes] : *part) total += bytes;
  }
  const api::ResourceAmounts limits = api::PodLimits(pod.spec());
  const auto whole = limits.find(kDisk);
  if (whole != limits.end() && total > whole->second.Value()) {
    return absl::StrCat("Pod ephemeral local storage usage exceeds the total limit of containers ",
                        whole->second.ToString(), ". ");
  }
  for (const corev1::Container& container : pod.spec().containers()) {
    const auto limit = container.resources().limits().find(kDisk);
    if (limit == container.resources().limits().end() || BytesOf(limit->second) == 0) continue;
    if (UseOf(use.containers, container.name()) <= BytesOf(limit->second)) continue;
    return absl::StrCat("Container ", container.name(),
                        " exceeded its local ephemeral storage limit \"", limit->second.string(),
                        "\". ");
  }
  return std::nullopt;
}

}  // namespace skiff::node
