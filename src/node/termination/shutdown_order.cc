#include "node/termination/shutdown_order.h"

#include <algorithm>
#include <limits>
#include <map>
#include <tuple>

#include "absl/algorithm/container.h"

namespace skiff::node {
namespace {

bool IsStorageDriver(const corev1::PodSpec& spec) {
  const auto mounts_on_host = [&spec](const corev1::VolumeMount& mount) {
    return mount.mount_propagation() == "Bidirectional" &&
           absl::c_any_of(spec.volumes(), [&mount](const corev1::Volume& volume) {
             return volume.name() == mount.name() && volume.volume_source().has_host_path();
           });
  };
  const auto is_driver = [&](const corev1::Container& container) {
    return absl::c_any_of(container.volume_mounts(), mounts_on_host);
  };
  return absl::c_any_of(spec.containers(), is_driver) ||
         absl::c_any_of(spec.init_containers(), is_driver);
}

}  // namespace

std::vector<std::vector<std::string>> ShutdownGroups(const std::vector<ShutdownCandidate>& pods) {
  enum class Role { kOrdinary, kDriverWithVolumes, kDriver };
  int32_t last_consumer = std::numeric_limits<int32_t>::min();
  for (const ShutdownCandidate& pod : pods) {
    if (pod.has_csi_volumes) last_consumer = std::max(last_consumer, pod.spec->priority());
  }
  std::map<std::tuple<int32_t, Role, int32_t>, std::vector<std::string>> ranked;
  for (const ShutdownCandidate& pod : pods) {
    const int32_t priority = pod.spec->priority();
    if (IsStorageDriver(*pod.spec)) {
      const Role role = pod.has_csi_volumes ? Role::kDriverWithVolumes : Role::kDriver;
      ranked[{std::max(priority, last_consumer), role, priority}].push_back(pod.uid);
    } else {
      ranked[{priority, Role::kOrdinary, priority}].push_back(pod.uid);
    }
  }
  std::vector<std::vector<std::string>> groups;
  for (auto& [rank, uids] : ranked) groups.push_back(std::move(uids));
  return groups;
}

}  // namespace skiff::node
