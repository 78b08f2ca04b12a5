#include "node/volumes/block_devices.h"

#include <sys/stat.h>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "node/volumes/host_paths.h"

namespace skiff::node {

bool IsBlockDeviceOf(const corev1::PodSpec& spec, const std::string& volume) {
  const auto names_it = [&volume](const auto& container) {
    return absl::c_any_of(container.volume_devices(),
                          [&volume](const auto& device) { return device.name() == volume; });
  };
  return absl::c_any_of(spec.containers(), names_it) ||
         absl::c_any_of(spec.init_containers(), names_it) ||
         absl::c_any_of(spec.ephemeral_containers(), [&names_it](const auto& added) {
           return names_it(added.ephemeral_container_common());
         });
}

absl::Status AddBlockDevices(const corev1::Container& container,
                             const std::map<std::string, std::string>& volumes,
                             const std::set<std::string>& read_only,
                             std::vector<runtime::Device>* devices) {
  for (const corev1::VolumeDevice& wanted : container.volume_devices()) {
    const auto source = volumes.find(wanted.name());
    const std::string path = source == volumes.end() ? "" : source->second;
    struct stat info {};
    if (stat(path.c_str(), &info) != 0 || !S_ISBLK(info.st_mode)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "volume \"", wanted.name(), "\" is in volumeDevices, but ", path, " is no block device"));
    }
    devices->push_back({NormalizedPath("/" + wanted.device_path()), info.st_mode, info.st_rdev,
                        info.st_uid, info.st_gid});
    devices->back().writable = !read_only.contains(wanted.name());
  }
  return absl::OkStatus();
}

}  // namespace skiff::node
