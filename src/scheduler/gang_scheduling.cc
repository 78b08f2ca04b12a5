// The scheduling attempt of a gang. Its members are placed on trial within one turn of the loop,
// and bound in one transaction. A gang that does not fit holds no node, so two gangs cannot
// deadlock.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/scheduler.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

// Orders by extended resources such as GPUs, then by cpu, then by memory.
std::tuple<int64_t, int64_t, int64_t> BulkOf(const PodState* pod) {
  std::tuple<int64_t, int64_t, int64_t> bulk;
  for (const auto& [resource, amount] : pod->info.requests) {
    if (!api::IsNativeResource(resource)) std::get<0>(bulk) += amount;
    if (resource == "cpu") std::get<1>(bulk) = amount;
    if (resource == "memory") std::get<2>(bulk) = amount;
  }
  return bulk;
}

bool IsBulkier(const PodState* a, const PodState* b) { return BulkOf(a) > BulkOf(b); }

}  // namespace

struct Scheduler::GangTrial {
  std::vector<std::pair<Pod*, NodeRow>> placed;
  std::string failure;  // Of the first member that did not fit.
  Changes awaited = kRoomChanged;
  bool volumes_bound = true;
};

void Scheduler::UpdateGang(Pod& pod) {
  const corev1::Pod& now = *pod.info.pod;
  GangRole role = GangRole::kNone;
  if (pod.assumed || !now.spec().node_name().empty()) {
    if (!now.metadata().has_deletion_timestamp()) role = GangRole::kPlaced;
  } else if (IsOurs(now) && pod.external == nullptr) {
    role = GangRole::kPending;
  }
  gangs_.Update(&pod, role);
}

void Scheduler::WakeGang(const std::string& name) {
  const Gangs::Gang* gang = gangs_.Find(name);
  if (gang == nullptr) return;
  for (const auto& [position, member] : gang->pending) {
    if (member->parked) Enqueue(*member);
  }
}

Scheduler::GangTrial Scheduler::TryGang(const std::vector<Pod*>& members, size_t needed) {
  GangTrial trial;
  std::vector<std::string> nominations;
  for (Pod* member : members) {
    if (trial.placed.size() == needed) break;
    std::optional<PodVolumes> volumes;
    Placement placement;
    std::string failure;
    if (member->has_claims) {
      trial.awaited |= kVolumesChanged;
      volumes = ExamineVolumes(*member);
      failure = volumes->incomplete() ? "its volumes are not ready" : volumes->failure();
    }
    if (failure.empty()) {
      bool restricted = false;
      placement = Place(*member, volumes ? &*volumes : nullptr, &restricted, /*may_preempt=*/false);
      if (restricted) trial.awaited |= kNeighborsChanged;
    }
    if (!placement.row) {
      if (!trial.failure.empty()) continue;
      trial.failure = absl::StrCat("pod ", member->object->meta().name(), ": ",
                                   failure.empty() ? placement.Message(table_.size()) : failure);
      continue;
    }
    if (volumes && !volumes->bound()) trial.volumes_bound = false;
    nominations.push_back(member->node);
    Release(*member);
    Account(*member, table_.Name(*placement.row));
    trial.placed.emplace_back(member, *placement.row);
  }
  for (size_t i = 0; i < trial.placed.size(); ++i) {
    Pod& member = *trial.placed[i].first;
    Release(member);
    if (!nominations[i].empty()) Account(member, nominations[i], /*nominated=*/true);
  }
  return trial;
}

void Scheduler::ParkGang(const std::vector<Pod*>& members, const std::string& why,
                         Changes awaited) {
  const absl::Time now = loop_->clock().Now();
  const std::string gang = members[0]->gang;
  const std::string message = absl::StrCat("pod group ", gang, " is waiting: ", why);
  unschedulable_attempts_.Increment();
  for (Pod* member : members) {
    const bool was_nominated = member->nominated;
    Nominate(*member, "");
    if (was_nominated || SchedulingQueue::ShouldRefresh(*member, members.size(), now)) {
      ReportFailure(*member, "Unschedulable", message);
    }
  }
  for (Pod* member : members) queue_.Park(member, "gang " + gang, awaited, now);
}

// All members keep their nodes as nominations until the claims of all are bound.
void Scheduler::AwaitGangVolumes(const std::vector<Pod*>& members, const GangTrial& trial) {
  for (const auto& [member, row] : trial.placed) Nominate(*member, table_.Name(row));
  for (Pod* member : members) ParkAlone(*member, kVolumesChanged);
  for (const auto& [member, row] : trial.placed) {
    bool restricted = false;
    if (member->has_claims) PlaceWithVolumes(*member, &restricted);
  }
}

std::optional<size_t> Scheduler::AttemptGang(Pod& pod) {
  if (gang_sizes_ == nullptr) {
    gang_sizes_ = std::make_unique<GangSizes>(client_, loop_, [this] { Notify(kRoomChanged); });
  }
  const absl::StatusOr<size_t> size = gang_sizes_->SizeOf(pod.object->meta(), pod.gang);
  if (absl::IsFailedPrecondition(size.status())) {
    // Kubernetes ignores such a label too, unless a gang scheduler is installed.
    if (!std::exchange(pod.told_gang_ignored, true)) {
      Record(*pod.object, "Warning", "PodGroupIgnored",
             absl::StrCat("pod group ", pod.gang, " is ignored: ", size.status().message()));
    }
    return std::nullopt;
  }
  if (absl::IsUnavailable(size.status())) {
    ParkAlone(pod, kRoomChanged);
    return 1;
  }
  if (!size.ok()) {
    ParkGang({&pod}, std::string(size.status().message()), kRoomChanged);
    return 1;
  }
  const size_t satisfied = gangs_.CountSatisfied(pod);
  if (satisfied + 1 >= *size) return std::nullopt;
  const size_t needed = *size - satisfied;
  const PodsInOrder& pending = gangs_.Find(pod.gang)->pending;
  if (pending.size() < needed) {
    ParkGang({&pod}, absl::StrCat("fewer than its ", *size, " pods exist."), kRoomChanged);
    return 1;
  }
  std::vector<Pod*> members;
  for (const auto& [position, member] : pending) members.push_back(member);
  PlaceGang(members, needed);
  return members.size() * CostOfAttempt(pod);
}

void Scheduler::PlaceGang(const std::vector<Pod*>& members, size_t needed) {
  GangTrial trial = TryGang(members, needed);
  if (trial.placed.size() < needed && !std::is_sorted(members.begin(), members.end(), IsBulkier)) {
    // Small members may have taken the only nodes that large ones fit.
    std::vector<Pod*> bulky_first = members;
    std::stable_sort(bulky_first.begin(), bulky_first.end(), IsBulkier);
    GangTrial second = TryGang(bulky_first, needed);
    if (second.placed.size() == needed) trial = std::move(second);
  }
  const auto is_independent = [](const Pod* pod) {
    const auto& affinity = pod->info.pod->spec().affinity().pod_affinity();
    return affinity.required_during_scheduling_ignored_during_execution().empty();
  };
  if (trial.placed.size() < needed &&
      !std::is_partitioned(members.begin(), members.end(), is_independent)) {
    // A member's affinity may refer to a younger member.
    std::vector<Pod*> independent_first = members;
    std::stable_partition(independent_first.begin(), independent_first.end(), is_independent);
    GangTrial third = TryGang(independent_first, needed);
    if (third.placed.size() == needed) trial = std::move(third);
  }
  if (trial.placed.size() < needed) {
    return ParkGang(members,
                    absl::StrCat(needed, " pods must be placed together, but only ",
                                 trial.placed.size(), " fit; ", trial.failure),
                    trial.awaited);
  }
  if (!trial.volumes_bound) return AwaitGangVolumes(members, trial);
  std::vector<Pod*> placed;
  for (const auto& [member, row] : trial.placed) {
    Assume(*member, row);
    placed.push_back(member);
  }
  Bind(placed);
  // The other members are ordinary pods from now on.
  for (Pod* member : members) {
    if (!member->assumed) Enqueue(*member);
  }
}

}  // namespace skiff::scheduler
