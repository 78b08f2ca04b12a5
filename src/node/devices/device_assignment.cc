#include "node/devices/device_assignment.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/pod_resources.h"
#include "base/mutex.h"
#include "base/read_file.h"
#include "base/status.h"
#include "node/pods/pod_plan.h"
#include "node/volumes/volumes.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/records.h"

namespace skiff::node {
namespace {

constexpr char kDeviceResourcesAnnotation[] = "skiff.dev/device-resources";
// One line "RESOURCE HOST-PATH" for each unit. No volume can have this name.
constexpr char kDeviceRecord[] = "/..devices";
constexpr char kDeviceShortage[] = "Waiting for ";

// By resource name, the first host path of each unit.
using PodUnits = std::map<std::string, std::vector<std::string>>;

size_t UnitsWanted(const corev1::Container& container, const std::string& resource) {
  const api::ResourceAmounts limits = api::AmountsOf(container.resources().limits());
  const auto found = limits.find(resource);
  return found == limits.end() ? 0 : static_cast<size_t>(found->second.Value());
}

struct UnitLayout {
  std::map<std::string, size_t> first;  // By container: the index of its first unit in the pod's.
  size_t total = 0;
};

// Sidecars and regular containers keep their units. Those of another init container go to the
// containers that start after it.
UnitLayout LayOutUnits(const corev1::PodSpec& pod, const std::string& resource) {
  UnitLayout out;
  size_t kept = 0;
  const auto place = [&](const corev1::Container& container, bool keeps) {
    out.first[container.name()] = kept;
    const size_t end = kept + UnitsWanted(container, resource);
    out.total = std::max(out.total, end);
    if (keeps) kept = end;
  };
  for (const corev1::Container& each : pod.init_containers()) place(each, IsSidecar(each, true));
  for (const corev1::Container& each : pod.containers()) place(each, true);
  return out;
}

absl::StatusOr<PodUnits> ReadPodUnits(const std::string& volumes_dir) {
  const absl::StatusOr<std::string> text = ReadFileContents(volumes_dir + kDeviceRecord);
  PodUnits out;
  if (absl::IsNotFound(text.status())) return out;
  SKIFF_RETURN_IF_ERROR(text.status());
  for (const absl::string_view line : absl::StrSplit(*text, '\n', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> unit = absl::StrSplit(line, absl::MaxSplits(' ', 1));
    out[unit.first].push_back(unit.second);
  }
  return out;
}

absl::StatusOr<std::set<std::string>> UnitsInUse(const std::filesystem::path& all_volumes) {
  std::set<std::string> out;
  std::error_code error;
  for (std::filesystem::directory_iterator it(all_volumes, error), end; !error && it != end;
       it.increment(error)) {
    SKIFF_ASSIGN_OR_RETURN(const PodUnits units, ReadPodUnits(it->path()));
    for (const auto& [resource, paths] : units) out.insert(paths.begin(), paths.end());
  }
  if (error) return ErrnoStatus(error.value(), all_volumes.string());
  return out;
}

// Returns the pod's units, after taking those that it does not have yet.
absl::StatusOr<PodUnits> TakeUnits(const DeviceConfig& config, const std::string& volumes_dir,
                                   const corev1::PodSpec& pod) {
  static auto* const kMutex = new Mutex();
  MutexLock lock(kMutex);
  SKIFF_ASSIGN_OR_RETURN(PodUnits units, ReadPodUnits(volumes_dir));
  std::map<std::string, size_t> missing;
  for (const auto& [name, resource] : config) {
    const size_t wanted = LayOutUnits(pod, name).total;
    if (wanted > 0 && !units.contains(name)) missing[name] = wanted;
  }
  if (missing.empty()) return units;
  SKIFF_ASSIGN_OR_RETURN(const std::set<std::string> used,
                         UnitsInUse(std::filesystem::path(volumes_dir).parent_path()));
  for (const auto& [name, wanted] : missing) {
    std::vector<std::string>& taken = units[name];
    for (const DeviceUnit& unit : config.at(name).units) {
      const bool busy = std::any_of(unit.files.begin(), unit.files.end(), [&](const auto& file) {
        return used.contains(file.host_path);
      });
      if (!busy && taken.size() < wanted) taken.push_back(unit.files.front().host_path);
    }
    if (taken.size() == wanted) continue;
    return DeviceShortage(absl::StrCat("other pods to release ", name, ": requested ", wanted,
                                       ", free ", taken.size()));
  }
  std::string record;
  for (const auto& [name, paths] : units) {
    for (const std::string& path : paths) absl::StrAppend(&record, name, " ", path, "\n");
  }
  SKIFF_RETURN_IF_ERROR(
      MakeVolumesDir(volumes_dir));  // A `process` pod without volumes has none yet.
  SKIFF_RETURN_IF_ERROR(runtime::WriteRecord(volumes_dir + kDeviceRecord, record));
  return units;
}

absl::StatusOr<const DeviceUnit*> FindUnit(const DeviceConfig& config, const std::string& name,
                                           const std::string& path) {
  if (const auto resource = config.find(name); resource != config.end()) {
    for (const DeviceUnit& unit : resource->second.units) {
      if (unit.files.front().host_path == path) return &unit;
    }
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the pod's unit ", path, " of ", name,
                   " is no longer in the node's devices file; restore it or delete the pod"));
}

// The pod's own mounts and variables take precedence, as with a kubelet's device plugins.
absl::Status AddUnits(const DeviceResource& resource, const std::vector<const DeviceUnit*>& units,
                      runtime::ContainerSpec* spec) {
  std::vector<DeviceFile> files = resource.shared_files;
  std::vector<std::string> ids;
  for (const DeviceUnit* unit : units) {
    files.insert(files.end(), unit->files.begin(), unit->files.end());
    ids.push_back(unit->id);
  }
  for (const DeviceFile& file : files) {
    SKIFF_ASSIGN_OR_RETURN(spec->devices.emplace_back(), InspectDevice(file));
  }
  for (const runtime::Mount& mount : resource.mounts) {
    const auto same_target = [&](const runtime::Mount& own) {
      return runtime::CleanMountPath(own.target) == mount.target;
    };
    if (std::none_of(spec->mounts.begin(), spec->mounts.end(), same_target)) {
      spec->mounts.push_back(mount);
    }
  }
  std::map<std::string, std::string> env = resource.env;
  if (!resource.ids_env.empty()) env[resource.ids_env] = absl::StrJoin(ids, ",");
  for (const auto& own : spec->env) env.erase(own.first);
  spec->env.insert(spec->env.end(), env.begin(), env.end());
  return absl::OkStatus();
}

}  // namespace

void AdvertiseDevices(const DeviceConfig& config, corev1::Node* node) {
  auto& annotations = *node->mutable_metadata()->mutable_annotations();
  auto& capacity = *node->mutable_status()->mutable_capacity();
  if (const auto earlier = annotations.find(kDeviceResourcesAnnotation);
      earlier != annotations.end()) {
    for (const absl::string_view name : absl::StrSplit(earlier->second, ',')) {
      const auto amount = capacity.find(std::string(name));
      if (amount != capacity.end()) amount->second = api::Quantity::FromInt(0).ToProto();
    }
    annotations.erase(earlier);
  }
  std::vector<std::string> names;
  for (const auto& [name, resource] : config) {
    capacity[name] = api::Quantity::FromInt(static_cast<int64_t>(resource.units.size())).ToProto();
    names.push_back(name);
  }
  if (!names.empty()) annotations[kDeviceResourcesAnnotation] = absl::StrJoin(names, ",");
}

absl::Status AssignDevices(const DeviceConfig& config, const std::string& volumes_dir,
                           const corev1::Pod& pod, const corev1::Container& container,
                           runtime::ContainerSpec* spec) {
  const auto& limits = container.resources().limits();
  const auto is_native = [](const auto& limit) { return api::IsNativeResource(limit.first); };
  if (volumes_dir.empty() || std::all_of(limits.begin(), limits.end(), is_native)) {
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const PodUnits of_pod, TakeUnits(config, volumes_dir, pod.spec()));
  for (const auto& [name, paths] : of_pod) {
    const size_t first = LayOutUnits(pod.spec(), name).first[container.name()];
    const size_t end = std::min(first + UnitsWanted(container, name), paths.size());
    std::vector<const DeviceUnit*> units;
    for (size_t i = first; i < end; ++i) {
      SKIFF_ASSIGN_OR_RETURN(units.emplace_back(), FindUnit(config, name, paths[i]));
    }
    if (!units.empty()) SKIFF_RETURN_IF_ERROR(AddUnits(config.at(name), units, spec));
  }
  return absl::OkStatus();
}

absl::Status DeviceShortage(absl::string_view what) {
  return absl::ResourceExhaustedError(absl::StrCat(kDeviceShortage, what));
}

bool IsDeviceShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && absl::StartsWith(status.message(), kDeviceShortage);
}

}  // namespace skiff::node
