// Nodes that are kept for pods, and the end of the pods that are in their way.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "scheduler/scheduler.h"

namespace skiff::scheduler {

void Scheduler::Nominate(Pod& pod, const std::string& node) {
  if (pod.nominated ? pod.node == node : node.empty()) return;
  const std::string freed = pod.nominated ? pod.node : "";
  Release(pod);
  if (!freed.empty()) OnRoomChanged(freed);
  if (!node.empty()) Account(pod, node, /*nominated=*/true);
}

bool Scheduler::HeedNomination(Pod& pod, const api::ObjectPtr& before) {
  const std::string& node = pod.info.pod->status().nominated_node_name();
  const bool changed = before == nullptr
                           ? !node.empty()
                           : before->As<corev1::Pod>().status().nominated_node_name() != node;
  if (!changed || node == pod.told_node) return false;
  pod.told_node = node;
  Nominate(pod, node);
  return true;
}

std::string Scheduler::WhyIneligible(const Pod& pod, const Placement& placement) const {
  if (pod.info.pod->spec().preemption_policy() == "Never") {
    return "not eligible due to preemptionPolicy=Never.";
  }
  if (!pod.nominated) return "";
  // There the end of others does not help any more.
  if (!placement.crowded.Contains(pod.row)) return "";
  const auto& pods = table_.pods(pod.row);
  const bool ending = std::any_of(pods.begin(), pods.end(), [&](const NodeTable::Resident& other) {
    return other.priority < pod.info.priority && other.info->evicted;
  });
  return ending ? "not eligible due to a terminating pod on the nominated node." : "";
}

void Scheduler::Preempt(Pod& pod, const Victims& victims) {
  const std::string node = table_.Name(victims.row);
  // Less important ones that wait for the same node look for another.
  if (const auto waiting = nominated_by_node_.find(node); waiting != nominated_by_node_.end()) {
    for (const auto& [position, other] : PodsInOrder(waiting->second)) {
      if (other->info.priority >= pod.info.priority) continue;
      Release(*other);
      if (other->parked) Enqueue(*other);
    }
  }
  Nominate(pod, node);
  std::map<std::string, api::ObjectPtr> going;
  std::vector<client::Write> writes;
  for (const PodInfo* each : victims.pods) {
    Pod& victim = pods_.at(each->key);
    victim.info.evicted = true;
    if (victim.object->meta().has_deletion_timestamp()) continue;
    going[each->key] = victim.object;
    auto marked = victim.object->CopyAs<corev1::Pod>();
    api::SetCondition("DisruptionTarget", "True", "PreemptionByScheduler",
                      absl::StrCat(pod.info.pod->spec().scheduler_name(),
                                   ": preempting to accommodate a higher priority pod"),
                      loop_->clock().Now(), marked->mutable_status()->mutable_conditions())
        ->set_observed_generation(marked->metadata().generation());
    writes.push_back(client::Write::Update(std::move(marked), "status"));
    writes.push_back(client::Write::Delete(*victim.object));
  }
  if (writes.empty()) return;
  Commit(&updates_, std::move(writes),
         [this, key = pod.info.key, order = pod.order, going = std::move(going),
          message = absl::StrCat("Preempted by pod ", pod.info.uid, " on node ", node)](
             const absl::Status& status) {
           if (!status.ok()) {
             logger_.Warning("making room for %s failed: %s", key, status.message());
           }
           OnPreempted(Find(key, order), going, message, status);
         });
}

void Scheduler::OnPreempted(Pod* pod, const std::map<std::string, api::ObjectPtr>& victims,
                            const std::string& message, const absl::Status& status) {
  if (status.ok()) {
    for (const auto& [name, victim] : victims) Record(*victim, "Normal", "Preempted", message);
    return;
  }
  for (const auto& [name, victim] : victims) {
    const auto known = pods_.find(name);
    // The commit of another preemptor may have deleted the same victim.
    if (known != pods_.end() && !known->second.object->meta().has_deletion_timestamp()) {
      known->second.info.evicted = false;
    }
  }
  // One of them has changed, or is gone. What is refused is asked for again with the next reminder.
  if (absl::IsAborted(status) || absl::IsNotFound(status) || absl::IsUnavailable(status)) {
    if (pod != nullptr) TryAgain(*pod);
  }
}

}  // namespace skiff::scheduler
