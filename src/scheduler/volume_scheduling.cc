// The scheduling attempt of a pod that has claims. Such a pod is bound only after its claims are.
// Until then its node is held for it by a nomination, so that the volumes of a burst of pods are
// not all provisioned on one node.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/scheduler.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {

bool Scheduler::IsClaimInUse(const Pod& pod, const std::string& claim) const {
  const std::string& name_space = pod.object->meta().namespace_();
  for (auto it = pods_.lower_bound(name_space + "/");
       it != pods_.end() && it->second.object->meta().namespace_() == name_space; ++it) {
    const Pod& other = it->second;
    if (!other.has_claims || &other == &pod || other.node.empty()) continue;
    // Of two pods that hold a nomination, the older one goes first.
    if (other.nominated && other.order > pod.order) continue;
    const auto& volumes = other.info.pod->spec().volumes();
    if (std::any_of(volumes.begin(), volumes.end(), [&](const corev1::Volume& volume) {
          return api::ClaimNameOf(*other.info.pod, volume) == claim;
        })) {
      return true;
    }
  }
  return false;
}

std::optional<Placement> Scheduler::PlaceWithVolumes(Pod& pod) {
  if (volumes_ == nullptr) {
    volumes_ = std::make_unique<VolumeBinding>(client_, loop_, [this] { RetryPodsWithClaims(); });
  }
  const std::string& key = pod.info.key;
  const auto has_node = [this](const std::string& node) { return table_.Find(node).has_value(); };
  const auto is_in_use = [&](const std::string& claim) { return IsClaimInUse(pod, claim); };
  const PodVolumes volumes = volumes_->Examine(*pod.info.pod, {has_node, is_in_use});
  if (volumes.incomplete()) {
    unschedulable_.insert(key);
    return std::nullopt;
  }
  if (!volumes.failure().empty()) {
    Nominate(pod, "");
    unschedulable_.insert(key);
    unschedulable_attempts_.Increment();
    ReportFailure(
        pod, "Unschedulable",
        absl::StrCat("0/", table_.size(), " nodes are available: ", volumes.failure(), "."));
    return std::nullopt;
  }
  Placement placement = Place(pod, &volumes);
  if (!placement.row || volumes.bound()) return placement;
  const api::NodeIdentity node{table_.Name(*placement.row), table_.labels(*placement.row)};
  Nominate(pod, node.name);
  unschedulable_.insert(key);
  std::vector<api::MessagePtr> changes = volumes.Reserve(node);
  if (!changes.empty()) {
    volumes_->Commit(std::move(changes), [this, key](const absl::Status& status) {
      const auto it = pods_.find(key);
      if (status.ok() || it == pods_.end() || !unschedulable_.contains(key)) return;
      if (!absl::IsAborted(status) && !absl::IsNotFound(status)) {
        ReportFailure(it->second, "SchedulerError",
                      absl::StrCat("cannot bind the pod's volumes: ", status.message()));
      }
      unschedulable_.erase(key);
      Retry(key, it->second.failed_bindings++);
    });
  } else if (volumes.NeedsExternalProvisioner() ||
             loop_->clock().Now() - pod.told_at >= kReminder / 2) {
    // Skiff's own controllers bind within milliseconds, which is not worth a warning.
    ReportFailure(pod, "WaitingForVolumes", volumes.DescribeWait());
  }
  Remind();
  return std::nullopt;
}

void Scheduler::RetryPodsWithClaims() {
  for (auto it = unschedulable_.begin(); it != unschedulable_.end();) {
    if (!pods_.at(*it).has_claims) {
      ++it;
      continue;
    }
    restricted_.erase(*it);
    Enqueue(*it);
    it = unschedulable_.erase(it);
  }
}

}  // namespace skiff::scheduler
