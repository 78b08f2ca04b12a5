// The scheduler's view of the cluster: handlers of watch events, and the accounting of pods to
// nodes.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "api/storage.h"
#include "scheduler/scheduler.h"

namespace skiff::scheduler {
namespace {

// The loop runs other tasks, such as Stop, after this many events.
constexpr size_t kEventsPerTurn = 2048;

bool IsFinished(const corev1::Pod& pod) {
  return pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed";
}

std::string KeyOf(const api::Object& pod) {
  return absl::StrCat(pod.meta().namespace_(), "/", pod.meta().name());
}

// Where it is, or where a place is kept for it.
const std::string& HomeOf(const corev1::Pod& pod) {
  return pod.spec().node_name().empty() ? pod.status().nominated_node_name()
                                        : pod.spec().node_name();
}

// What was last said of a pod that could not be placed: said by an earlier scheduler, it is not
// said again.
std::string WhyNot(const corev1::Pod& pod) {
  for (const corev1::PodCondition& condition : pod.status().conditions()) {
    if (condition.type() == "PodScheduled" && condition.reason() == "Unschedulable") {
      return condition.message();
    }
  }
  return "";
}

}  // namespace

std::unique_ptr<client::Watch> Scheduler::Watch(const api::ResourceInfo& resource, OnEvent handle,
                                                bool* seen) {
  return client_->StartWatch(resource, {}, loop_,
                             {[this, handle, seen](std::vector<client::WatchEvent> events) {
                                backlog_.push_back({handle, seen, std::move(events)});
                                if (backlog_.size() == 1) HandleEvents();
                              },
                              [this](absl::Status why) { Restart(std::move(why)); }});
}

void Scheduler::HandleEvents() {
  for (size_t handled = 0; !backlog_.empty();) {
    EventBatch& batch = backlog_.front();
    for (; batch.next < batch.events.size(); ++batch.next) {
      if (++handled > kEventsPerTurn) return PostPass();
      const client::WatchEvent& event = batch.events[batch.next];
      if (batch.seen == &pods_seen_) view_revision_ = std::max(view_revision_, event.revision);
      if (event.object != nullptr) (this->*batch.handle)(event);
      if (event.type == client::EventType::kBookmark) *batch.seen = true;
    }
    backlog_.pop_front();
  }
  if (queue_.HasWork()) PostPass();
}

void Scheduler::OnNodeDeleted(const std::string& name) {
  const auto row = table_.Find(name);
  if (!row) return;
  OnRoomChanged(name);
  const auto release = [&](Pod& pod) {
    Release(pod);
    waiting_for_node_[name].insert(pod.info.key);
  };
  while (nominated_by_node_.contains(name)) release(*nominated_by_node_.at(name).begin()->second);
  while (!table_.pods(*row).empty()) release(pods_.at(table_.pods(*row).front().info->key));
  table_.RemoveNode(name);
}

void Scheduler::OnNode(const client::WatchEvent& event) {
  const std::string& name = event.object->meta().name();
  if (event.type == client::EventType::kDeleted) return OnNodeDeleted(name);
  if (!table_.SetNode(event.object->As<corev1::Node>())) return;
  // Pods that were bound to it before it was seen.
  if (auto waiting = waiting_for_node_.extract(name)) {
    for (const std::string& key : waiting.mapped()) {
      const auto it = pods_.find(key);
      if (it == pods_.end() || !it->second.node.empty()) continue;
      // Another of the same name may have taken the place of the one that was bound.
      const auto& pod = it->second.object->As<corev1::Pod>();
      if (HomeOf(pod) == name) Account(it->second, name, pod.spec().node_name().empty());
    }
  }
  OnRoomChanged(name);
}

void Scheduler::OnNamespace(const client::WatchEvent& event) {
  const metav1::ObjectMeta& meta = event.object->meta();
  if (event.type == client::EventType::kDeleted) {
    table_.pod_index().RemoveNamespace(meta.name());
  } else if (table_.pod_index().SetNamespace(meta.name(), meta.labels())) {
    Notify(kNeighborsChanged);
  }
}

void Scheduler::OnBudget(const client::WatchEvent& event) {
  const auto& budget = event.object->As<policyv1::PodDisruptionBudget>();
  if (event.type == client::EventType::kDeleted) {
    budgets_.Remove(budget);
  } else {
    budgets_.Set(budget);
  }
}

Scheduler::Pod* Scheduler::Find(const std::string& key, uint64_t order) {
  const auto it = pods_.find(key);
  return it == pods_.end() || it->second.order != order ? nullptr : &it->second;
}

void Scheduler::Forget(Pod& pod) {
  const std::string key = pod.info.key;
  const std::string node = pod.node;
  queue_.Remove(&pod);
  retries_.erase(key);
  gangs_.Update(&pod, GangRole::kNone);
  Release(pod);
  if (pod.has_claims) IndexClaims(pod, /*add=*/false);
  const auto waiting = waiting_for_node_.find(HomeOf(pod.object->As<corev1::Pod>()));
  if (waiting != waiting_for_node_.end()) {
    waiting->second.erase(key);
    if (waiting->second.empty()) waiting_for_node_.erase(waiting);
  }
  pods_.erase(key);
  if (!node.empty()) OnRoomChanged(node);
}

Scheduler::Pod& Scheduler::Meet(const std::string& key, const api::ObjectPtr& object) {
  const corev1::Pod& now = object->As<corev1::Pod>();
  Pod& pod = pods_[key];
  pod.object = object;
  pod.info = MakePodInfo(now);
  pod.order = next_order_++;
  pod.why_not = WhyNot(now);
  pod.told_at = loop_->clock().Now();
  pod.has_claims = api::HasClaims(now.spec());
  if (pod.has_claims) IndexClaims(pod, /*add=*/true);
  const std::string& scheduler = now.spec().scheduler_name();
  pod.info.strategy = scheduler == kBinPackSchedulerName  ? Strategy::kBinPack
                      : scheduler == kSpreadSchedulerName ? Strategy::kSpread
                                                          : default_strategy_;
  if (const auto external = external_.find(scheduler); external != external_.end()) {
    pod.external = &external->second;
    Notify(kOfferedPodsChanged);  // Declined pods may be acceptable together with this one.
  }
  return pod;
}

bool Scheduler::Update(Pod& pod, const api::ObjectPtr& object) {
  const metav1::ObjectMeta& before = pod.object->meta();
  const metav1::ObjectMeta& now = object->meta();
  const bool relabelled = !api::SameEntries(before.labels(), now.labels());
  const bool respecified = before.generation() != now.generation();
  const bool selectable_changed =
      relabelled || before.has_deletion_timestamp() != now.has_deletion_timestamp();
  const bool recount = selectable_changed && pod.in_table;
  const int64_t start = StartSeconds(pod.info);
  if (recount) SetInTable(pod, false);
  pod.object = object;
  pod.info.pod = &object->As<corev1::Pod>();
  if (recount) SetInTable(pod, true);
  if (pod.in_table && start != StartSeconds(pod.info)) table_.UpdateStartTime(pod.row, pod.info);
  // Only what has changed since it was made can ask for something else.
  if (now.generation() > 1) Resize(pod);
  // Who waits for neighbours may have got one, or lost one that was in the way.
  if (selectable_changed) Notify(kNeighborsChanged);
  return relabelled || respecified;
}

void Scheduler::OnPod(const client::WatchEvent& event) {
  const std::string key = KeyOf(*event.object);
  const corev1::Pod& now = event.object->As<corev1::Pod>();
  const bool is_over = event.type == client::EventType::kDeleted || IsFinished(now);
  auto it = pods_.find(key);
  if (it != pods_.end() && (is_over || it->second.info.uid != now.metadata().uid())) {
    Forget(it->second);
    it = pods_.end();
  }
  if (is_over) {
    const bool succeeded =
        event.type != client::EventType::kDeleted && now.status().phase() == "Succeeded";
    return gangs_.SetSucceeded(now.metadata(), succeeded);
  }
  const api::ObjectPtr before = it == pods_.end() ? nullptr : it->second.object;
  Pod& pod = before == nullptr ? Meet(key, event.object) : it->second;
  bool changed = before != nullptr && Update(pod, event.object);
  const GangRole role = pod.gang_role;
  const std::string gang = pod.gang;
  UpdateGang(pod);
  if (pod.gang_role == GangRole::kPlaced && role != GangRole::kPlaced) WakeGang(pod.gang);
  // An annotation may have changed the pod's gang or its size.
  if (before != nullptr && (!gang.empty() || !pod.gang.empty())) {
    changed |= !api::SameEntries(before->meta().annotations(), now.metadata().annotations());
  }
  if (const std::string& node = now.spec().node_name(); !node.empty()) {
    const bool elsewhere = pod.nominated || pod.node != node;
    if (!pod.assumed && !elsewhere) return;
    retries_.erase(key);
    queue_.Remove(&pod);
    pod.assumed = false;
    Notify(kNeighborsChanged);
    if (!elsewhere) return;
    const std::string left = pod.node;
    Release(pod);
    Account(pod, node);
    if (!left.empty() && left != node) OnRoomChanged(left);
  } else if (!IsOurs(now)) {
    queue_.Remove(&pod);
    Nominate(pod, "");
  } else if (!pod.assumed) {
    const bool renominated = HeedNomination(pod, before);
    if (changed || renominated || !Waits(pod)) Enqueue(pod);
  }
}

void Scheduler::Resize(Pod& pod) {
  Amounts requests = MakePodInfo(*pod.info.pod).requests;
  if (requests == pod.info.requests) return;
  const bool in_table = pod.in_table;
  SetInTable(pod, false);
  pod.info.requests = std::move(requests);
  SetInTable(pod, in_table);
  OnRoomChanged(pod.node);
}

void Scheduler::SetInTable(Pod& pod, bool in_table) {
  if (std::exchange(pod.in_table, in_table) == in_table) return;
  if (in_table) {
    table_.AddPod(pod.row, pod.info, pod.nominated);
  } else {
    table_.RemovePod(pod.row, pod.info);
  }
}

void Scheduler::Account(Pod& pod, const std::string& node, bool nominated) {
  const auto row = table_.Find(node);
  if (!row) {
    waiting_for_node_[node].insert(pod.info.key);
    return;
  }
  pod.node = node;
  pod.row = *row;
  pod.nominated = nominated;
  if (nominated) {
    nominated_.emplace(pod.position(), &pod);
    nominated_by_node_[node].emplace(pod.position(), &pod);
  }
  SetInTable(pod, !nominated || pod.info.priority >= yield_below_);
}

void Scheduler::Release(Pod& pod) {
  if (pod.node.empty()) return;
  SetInTable(pod, false);
  if (std::exchange(pod.nominated, false)) {
    nominated_.erase(pod.position());
    const auto on_node = nominated_by_node_.find(pod.node);
    on_node->second.erase(pod.position());
    if (on_node->second.empty()) nominated_by_node_.erase(on_node);
  }
  pod.node.clear();
}

void Scheduler::YieldNominationsBelow(int32_t priority) {
  if (priority == yield_below_) return;
  const int32_t low = std::min(priority, yield_below_);
  const int32_t high = std::max(priority, yield_below_);
  yield_below_ = priority;
  for (auto it = nominated_.lower_bound({1 - int64_t{high}, 0});
       it != nominated_.end() && it->second->info.priority >= low; ++it) {
    SetInTable(*it->second, it->second->info.priority >= priority);
  }
}

}  // namespace skiff::scheduler
