// Offers to external schedulers. Each has at most one offer outstanding. Resources are not reserved
// meanwhile, so every assignment passes the filters again before it is bound.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/scheduler.h"
#include "scheduler/topology.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

// Bounds the size of an offer, which lists the feasible nodes of each pod.
constexpr size_t kPodsPerOffer = 256;
constexpr size_t kPairsPerOffer = size_t{1} << 21;

}  // namespace

bool Scheduler::IsPending(const Pod& pod) const {
  return !pod.assumed && pod.info.pod->spec().node_name().empty() && IsOurs(*pod.info.pod);
}

RowSet Scheduler::NodesToOffer(Pod& pod) {
  Nominate(pod, "");
  std::optional<PodVolumes> volumes;
  if (pod.has_claims) {
    volumes = ExamineVolumes(pod);
    if (WaitsForVolumes(pod, *volumes)) return {};
  }
  YieldNominationsBelow(pod.info.priority);
  Topology neighbors(*pod.info.pod, &table_);
  Placement placement;
  Feasible feasible{table_.live(), &placement};
  table_.Filter(pod.info, &neighbors, volumes ? &*volumes : nullptr, &feasible);
  if (feasible.rows.empty()) {
    unschedulable_attempts_.Increment();
    ReportFailure(pod, "Unschedulable", placement.Message(table_.size()));
    ParkAlone(pod, (neighbors.restricts() ? kNeighborsChanged : kRoomChanged) |
                       (pod.has_claims ? kVolumesChanged : kRoomChanged));
  }
  return std::move(feasible.rows);
}

void Scheduler::SendOffer(OfferQueue* external) {
  ResourceOffer offer;
  std::vector<size_t> index_of_row;  // The index in the offer plus 1, or 0.
  external->pods.clear();
  external->nodes.clear();
  const size_t most = std::clamp<size_t>(kPairsPerOffer / (table_.size() + 1), 1, kPodsPerOffer);
  for (size_t tried = 0; tried < most && !external->waiting.empty(); ++tried) {
    const auto entry = external->waiting.extract(external->waiting.begin());
    Pod* pod = Find(entry.mapped(), entry.key().second);
    if (pod == nullptr || !IsPending(*pod) || !pod->accepted_node.empty()) continue;
    queue_.Remove(pod);
    const RowSet rows = NodesToOffer(*pod);
    if (rows.empty()) continue;
    index_of_row.resize(std::max(index_of_row.size(), rows.blocks() * kBlockRows));
    external->pods.emplace_back(pod->info.key, pod->order);
    offer.pods.push_back({pod->object, pod->info.requests, {}});
    rows.ForEach([&](NodeRow row) {
      if (index_of_row[row] == 0) {
        const Labels& labels = table_.labels(row);
        external->nodes.push_back(table_.Name(row));
        offer.nodes.push_back({table_.Name(row), {labels.begin(), labels.end()}, table_.Free(row)});
        index_of_row[row] = offer.nodes.size();
      }
      offer.pods.back().nodes.push_back(index_of_row[row] - 1);
    });
  }
  if (offer.pods.empty()) {
    if (!external->waiting.empty()) PostPass();
    return;
  }
  external->busy = true;
  external->outdated = false;
  ++in_flight_;
  external->scheduler.offer(std::move(offer), [this, external, alive = alive_, inbox = inbox_](
                                                  absl::StatusOr<OfferDecision> decision) {
    MutexLock lock(&inbox->mutex);
    if (inbox->loop == nullptr) return;
    inbox->loop->Post([this, external, alive, decision = std::move(decision)] {
      if (*alive) OnDecision(external, decision);
    });
  });
}

bool Scheduler::ApplyAssignments(absl::Span<Pod* const> pods) {
  std::vector<std::pair<Pod*, std::string>> rejected;
  for (Pod* pod : pods) {
    bool restricted = false;
    const std::optional<Placement> placement =
        pod->has_claims ? PlaceWithVolumes(*pod, &restricted) : Place(*pod, nullptr, &restricted);
    if (!placement) continue;
    const std::string node = std::exchange(pod->accepted_node, "");
    if (placement->row) {
      Assume(*pod, *placement->row);
      Bind({pod});
      continue;
    }
    const auto& reasons = placement->reasons;
    rejected.emplace_back(
        pod, absl::StrCat("scheduler \"", pod->external->scheduler.name, "\" chose node ", node,
                          ", which cannot take the pod: ",
                          reasons.empty() ? "the node is gone" : reasons.begin()->first));
  }
  const bool progress = rejected.size() < pods.size();
  for (const auto& [pod, message] : rejected) {
    Nominate(*pod, "");
    queue_.Remove(pod);
    if (progress) {
      Enqueue(*pod);
    } else {
      ReportFailure(*pod, "SchedulerError", message);
      Retry(*pod, pod->failed_bindings++);
    }
  }
  return progress;
}

void Scheduler::OnDeclined(OfferQueue* external, const std::vector<Pod*>& pods,
                           const OfferDecision& decision) {
  const std::string message =
      absl::StrCat("scheduler \"", external->scheduler.name, "\" declined the offered nodes",
                   decision.decline_reason.empty() ? "" : ": ", decision.decline_reason);
  for (Pod* pod : pods) {
    unschedulable_attempts_.Increment();
    ReportFailure(*pod, "Unschedulable", message);
    ParkAlone(*pod, kOfferedPodsChanged);
  }
  // Scheduler::Notify would also mark the outstanding offers of other schedulers as outdated.
  if (external->outdated) queue_.Notify(kOfferedPodsChanged);
  if (pods.empty() || !decision.retry_after) return;
  if (external->timer != 0) loop_->Cancel(external->timer);
  external->timer = loop_->PostAfter(*decision.retry_after, [this, external] {
    external->timer = 0;
    Notify(kOfferedPodsChanged);
  });
}

void Scheduler::OnDecision(OfferQueue* external, const absl::StatusOr<OfferDecision>& decision) {
  external->busy = false;
  --in_flight_;
  PostPass();
  std::vector<Pod*> pods;  // Null for those that no longer wait.
  for (const auto& [key, order] : external->pods) {
    Pod* pod = Find(key, order);
    pods.push_back(pod != nullptr && IsPending(*pod) ? pod : nullptr);
  }
  if (!decision.ok()) {
    const std::string message = absl::StrCat("scheduler \"", external->scheduler.name,
                                             "\" failed: ", decision.status().message());
    logger_.Warning("%s", message);
    for (Pod* pod : pods) {
      if (pod == nullptr) continue;
      ReportFailure(*pod, "SchedulerError", message);
      Retry(*pod, pod->failed_bindings++);
    }
    return;
  }
  std::vector<Pod*> accepted;
  for (const auto& [index, node] : decision->accepted) {
    Pod* pod = std::exchange(pods[index], nullptr);
    if (pod == nullptr) continue;
    pod->accepted_node = external->nodes[node];
    accepted.push_back(pod);
  }
  std::erase(pods, nullptr);
  if (!ApplyAssignments(accepted)) return OnDeclined(external, pods, *decision);
  for (Pod* pod : pods) Enqueue(*pod);  // They are offered what remains.
}

}  // namespace skiff::scheduler
