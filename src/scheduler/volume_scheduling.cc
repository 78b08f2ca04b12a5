// The scheduling attempt of a pod that has claims. Such a pod is bound only after its claims are.
// Until then its node is held for it by a nomination, so that the volumes of a burst of pods are
// not all provisioned on one node.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "scheduler/scheduler.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {

void Scheduler::IndexClaims(const Pod& pod, bool add) {
  for (const corev1::Volume& volume : pod.info.pod->spec().volumes()) {
    const std::string claim = api::ClaimNameOf(*pod.info.pod, volume);
    if (claim.empty()) continue;
    const std::string key = absl::StrCat(pod.object->meta().namespace_(), "/", claim);
    std::set<const Pod*>& users = claim_users_[key];
    if (add) {
      users.insert(&pod);
    } else {
      users.erase(&pod);
    }
    if (users.empty()) claim_users_.erase(key);
  }
}

bool Scheduler::IsClaimInUse(const Pod& pod, const std::string& claim) const {
  const auto users = claim_users_.find(absl::StrCat(pod.object->meta().namespace_(), "/", claim));
  if (users == claim_users_.end()) return false;
  return std::any_of(users->second.begin(), users->second.end(), [&pod](const Pod* other) {
    // Of two pods that hold a nomination, the older one goes first.
    return other != &pod && !other->node.empty() && !(other->nominated && other->order > pod.order);
  });
}

PodVolumes Scheduler::ExamineVolumes(const Pod& pod) {
  if (volumes_ == nullptr) {
    volumes_ = std::make_unique<VolumeBinding>(client_, loop_, [this] { Notify(kVolumesChanged); });
  }
  const auto has_node = [this](const std::string& node) { return table_.Find(node).has_value(); };
  const auto is_in_use = [&](const std::string& claim) { return IsClaimInUse(pod, claim); };
  return volumes_->Examine(*pod.info.pod, {has_node, is_in_use});
}

bool Scheduler::WaitsForVolumes(Pod& pod, const PodVolumes& volumes) {
  if (volumes.incomplete()) {
    ParkAlone(pod, kVolumesChanged);
    return true;
  }
  if (!volumes.failure().empty()) {
    Nominate(pod, "");
    ParkAlone(pod, kVolumesChanged);
    unschedulable_attempts_.Increment();
    ReportFailure(
        pod, "Unschedulable",
        absl::StrCat("0/", table_.size(), " nodes are available: ", volumes.failure(), "."));
    return true;
  }
  return false;
}

std::optional<Placement> Scheduler::PlaceWithVolumes(Pod& pod, bool* restricted) {
  const PodVolumes volumes = ExamineVolumes(pod);
  if (WaitsForVolumes(pod, volumes)) return std::nullopt;
  Placement placement = Place(pod, &volumes, restricted);
  if (!placement.row || volumes.bound()) return placement;
  const api::NodeIdentity node{table_.Name(*placement.row), table_.labels(*placement.row)};
  Nominate(pod, node.name);
  ParkAlone(pod, kVolumesChanged);
  std::vector<api::MessagePtr> changes = volumes.Reserve(node);
  if (!changes.empty()) {
    volumes_->Commit(std::move(changes), [this, key = pod.info.key,
                                          order = pod.order](const absl::Status& status) {
      Pod* same = Find(key, order);
      if (status.ok() || same == nullptr || !same->parked) return;
      if (!absl::IsAborted(status) && !absl::IsNotFound(status)) {
        ReportFailure(*same, "SchedulerError",
                      absl::StrCat("cannot bind the pod's volumes: ", status.message()));
      }
      queue_.Remove(same);
      Retry(*same, same->failed_bindings++);
    });
  } else if (volumes.NeedsExternalProvisioner() ||
             loop_->clock().Now() - pod.told_at >= kReminder / 2) {
    // Skiff's own controllers bind within milliseconds, which is not worth a warning.
    ReportFailure(pod, "WaitingForVolumes", volumes.DescribeWait());
  }
  Remind();
  return std::nullopt;
}

}  // namespace skiff::scheduler
