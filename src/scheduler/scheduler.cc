#include "scheduler/scheduler.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "api/same.h"
#include "api/storage.h"
#include "base/status.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

// One transaction holds at most this many bindings, so that a burst neither waits for a giant
// commit nor pays an fsync for each.
constexpr size_t kBatch = 256;
constexpr absl::string_view kSchedulerName = "default-scheduler";
// Between attempts to bind one pod: doubled each time.
constexpr absl::Duration kFirstRetry = absl::Seconds(1);
constexpr absl::Duration kLongestRetry = absl::Seconds(10);
constexpr int kDoublings = 4;  // From the first to the longest.

bool IsFinished(const corev1::Pod& pod) {
  return pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed";
}

bool IsOurs(const corev1::Pod& pod) {
  const std::string& name = pod.spec().scheduler_name();
  return (name.empty() || name == kSchedulerName) && pod.spec().scheduling_gates().empty() &&
         !pod.metadata().has_deletion_timestamp();
}

// Why nobody here looks for a node for it; empty: somebody does, or it is on its way out.
std::string WhyNotOurs(const corev1::Pod& pod) {
  if (IsOurs(pod) || pod.metadata().has_deletion_timestamp()) return "";
  std::vector<std::string> gates;
  for (const auto& gate : pod.spec().scheduling_gates()) gates.push_back(gate.name());
  if (gates.empty()) {
    return absl::StrCat("it waits for the scheduler \"", pod.spec().scheduler_name(),
                        "\", its schedulerName");
  }
  return absl::StrCat("it waits until its scheduling gates are removed: ",
                      absl::StrJoin(gates, ", "));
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

Scheduler::Scheduler(client::Client* client, Executor* loop, RecordEvent record, Logger logger,
                     Metrics* metrics)
    : client_(client),
      loop_(loop),
      record_(std::move(record)),
      logger_(std::move(logger)),
      bound_(metrics->Counter("scheduler_schedule_attempts_total",
                              "Attempts to schedule pods, by result.", {{"result", "scheduled"}})),
      unschedulable_attempts_(metrics->Counter("scheduler_schedule_attempts_total",
                                               "Attempts to schedule pods, by result.",
                                               {{"result", "unschedulable"}})) {}

Scheduler::~Scheduler() { SKIFF_CHECK(!running_); }

void Scheduler::Start() {
  running_ = true;
  alive_ = std::make_shared<bool>(true);
  node_watch_ = Watch(api::ResourceOf<corev1::Node>(), &Scheduler::OnNodes);
  namespace_watch_ = Watch(api::ResourceOf<corev1::Namespace>(), &Scheduler::OnNamespaces);
  budget_watch_ = Watch(api::ResourceOf<policyv1::PodDisruptionBudget>(), &Scheduler::OnBudgets);
  pod_watch_ = Watch(api::ResourceOf<corev1::Pod>(), &Scheduler::OnPods);
}

void Scheduler::Stop() {
  running_ = false;
  if (alive_ != nullptr) *alive_ = false;
  node_watch_.reset();
  pod_watch_.reset();
  namespace_watch_.reset();
  budget_watch_.reset();
  volumes_.reset();
  for (Executor::TimerId* timer : {&restart_, &reminder_}) {
    if (*timer != 0) loop_->Cancel(*timer);
    *timer = 0;
  }
}

bool Scheduler::Settled() const {
  return running_ && restart_ == 0 && SeesAll() && queue_.empty() && in_flight_ == 0 &&
         !pass_posted_ && retries_.empty() && (volumes_ == nullptr || volumes_->Settled());
}

Scheduler::View Scheduler::Inspect() const {
  View out;
  for (const QueueKey& entry : queue_) out.queued.push_back(std::get<2>(entry));
  out.queued.insert(out.queued.end(), retries_.begin(), retries_.end());
  out.in_flight = in_flight_;
  for (const auto& [key, pod] : pods_) {
    if (!pod.object->As<corev1::Pod>().spec().node_name().empty()) continue;
    const std::string why = unschedulable_.contains(key) ? pod.why_not
                            : pod.failed_bindings > 0
                                ? absl::StrCat("binding it failed: ", pod.failed_because)
                                : WhyNotOurs(pod.object->As<corev1::Pod>());
    if (!why.empty()) out.pending[key] = why;
  }
  out.nodes = table_.size();
  return out;
}

std::unique_ptr<client::Watch> Scheduler::Watch(const api::ResourceInfo& resource,
                                                OnEvents on_events) {
  return client_->StartWatch(resource, {}, loop_,
                             {[this, on_events](std::vector<client::WatchEvent> events) {
                                (this->*on_events)(std::move(events));
                              },
                              [this](absl::Status why) { Restart(std::move(why)); }});
}

// A broken watch may have missed deletions: the picture is drawn anew.
void Scheduler::Restart(absl::Status why) {
  if (!running_ || restart_ != 0) return;
  logger_.Warning("watch ended, starting over: %s", why.message());
  Stop();
  running_ = true;
  restart_ = loop_->PostAfter(absl::Seconds(1), [this] {
    restart_ = 0;
    table_ = NodeTable();
    pods_.clear();
    waiting_for_node_.clear();
    queue_.clear();
    unschedulable_.clear();
    restricted_.clear();
    affecting_.clear();
    retries_.clear();
    nominated_.clear();
    namespaces_.clear();
    budgets_ = Budgets();
    nodes_seen_ = pods_seen_ = namespaces_seen_ = budgets_seen_ = false;
    in_flight_ = 0;
    Start();
  });
}

void Scheduler::Note(const client::WatchEvent& event, bool* seen) {
  if (event.type != client::EventType::kBookmark || *seen) return;
  *seen = true;
  PostPass();
}

void Scheduler::OnNodes(std::vector<client::WatchEvent> events) {
  for (const client::WatchEvent& event : events) {
    Note(event, &nodes_seen_);
    if (event.object == nullptr) continue;
    const std::string& name = event.object->meta().name();
    if (event.type == client::EventType::kDeleted) {
      table_.RemoveNode(name);
      for (auto& [key, pod] : pods_) {
        if (pod.node != name) continue;
        Release(pod);
        waiting_for_node_[name].insert(key);
      }
      continue;
    }
    table_.SetNode(event.object->As<corev1::Node>());
    // Pods that were bound to it before it was seen.
    if (auto waiting = waiting_for_node_.extract(name)) {
      for (const std::string& key : waiting.mapped()) {
        const auto it = pods_.find(key);
        if (it == pods_.end() || !it->second.node.empty()) continue;
        // Another of the same name may have taken the place of the one that was bound.
        const auto& pod = it->second.object->As<corev1::Pod>();
        if (HomeOf(pod) != name) continue;
        if (pod.spec().node_name().empty()) {
          Nominate(it->second, name);
        } else {
          Account(it->second, name);
        }
      }
    }
  }
  RetryUnschedulable();
}

void Scheduler::OnNamespaces(std::vector<client::WatchEvent> events) {
  bool changed = false;
  for (const client::WatchEvent& event : events) {
    Note(event, &namespaces_seen_);
    if (event.object == nullptr) continue;
    const std::string& name = event.object->meta().name();
    if (event.type == client::EventType::kDeleted) {
      namespaces_.erase(name);
      continue;
    }
    Labels& known = namespaces_[name];
    if (api::SameEntries(known, event.object->meta().labels())) continue;
    known = event.object->meta().labels();
    changed = true;
  }
  if (changed) RetryRestricted();
}

void Scheduler::OnBudgets(std::vector<client::WatchEvent> events) {
  for (const client::WatchEvent& event : events) {
    Note(event, &budgets_seen_);
    if (event.object == nullptr) continue;
    const auto& budget = event.object->As<policyv1::PodDisruptionBudget>();
    if (event.type == client::EventType::kDeleted) {
      budgets_.Remove(budget);
    } else {
      budgets_.Set(budget);
    }
  }
}

void Scheduler::OnPods(std::vector<client::WatchEvent> events) {
  for (const client::WatchEvent& event : events) {
    view_revision_ = std::max(view_revision_, event.revision);
    Note(event, &pods_seen_);
    if (event.object != nullptr) OnPod(event);
  }
}

void Scheduler::Forget(const std::string& key) {
  Pod& pod = pods_.at(key);
  queue_.erase({-pod.info.priority, pod.order, key});
  retries_.erase(key);
  unschedulable_.erase(key);
  restricted_.erase(key);
  affecting_.erase(key);
  Release(pod);
  const auto waiting = waiting_for_node_.find(HomeOf(pod.object->As<corev1::Pod>()));
  if (waiting != waiting_for_node_.end()) {
    waiting->second.erase(key);
    if (waiting->second.empty()) waiting_for_node_.erase(waiting);
  }
  pods_.erase(key);
  RetryUnschedulable();
}

Scheduler::Pod& Scheduler::Meet(const std::string& key, const corev1::Pod& now) {
  Pod& pod = pods_[key];
  pod.info = MakePodInfo(now);
  pod.order = next_order_++;
  pod.why_not = WhyNot(now);
  pod.told_at = loop_->clock().Now();
  pod.has_claims = api::HasClaims(now.spec());
  pod.concerned = Topology::Concerns(now);
  pod.restricted = Topology::Restricts(now);
  if (Topology::AffectsOthers(now)) affecting_.insert(key);
  return pod;
}

void Scheduler::OnPod(const client::WatchEvent& event) {
  const std::string key = KeyOf(*event.object);
  const corev1::Pod& now = event.object->As<corev1::Pod>();
  const bool is_over = event.type == client::EventType::kDeleted || IsFinished(now);
  auto it = pods_.find(key);
  if (it != pods_.end() && (is_over || it->second.object->meta().uid() != now.metadata().uid())) {
    Forget(key);
    it = pods_.end();
  }
  if (is_over) return;
  Pod& pod = it == pods_.end() ? Meet(key, now) : it->second;
  const api::ObjectPtr before = std::exchange(pod.object, event.object);
  pod.info.pod = &now;
  // Only what has changed since it was made can ask for something else.
  if (before != nullptr && now.metadata().generation() > 1) Resize(pod);
  const std::string& node = now.spec().node_name();
  const bool moved = !node.empty() && (pod.assumed || pod.nominated || pod.node != node);
  const bool relabelled =
      before != nullptr && !api::SameEntries(before->meta().labels(), now.metadata().labels());
  const bool respecified =
      before != nullptr && before->meta().generation() != now.metadata().generation();
  // Who waits for neighbours may have got one, or lost one that was in the way.
  if (moved || relabelled || now.metadata().has_deletion_timestamp()) RetryRestricted();
  if (!node.empty()) {
    retries_.erase(key);
    queue_.erase({-pod.info.priority, pod.order, key});
    unschedulable_.erase(key);
    restricted_.erase(key);
    if (pod.nominated || pod.node != node) {
      Release(pod);
      Account(pod, node);
    }
    pod.assumed = false;
    return;
  }
  if (!IsOurs(now)) {
    queue_.erase({-pod.info.priority, pod.order, key});
    unschedulable_.erase(key);
    restricted_.erase(key);
    Nominate(pod, "");
  } else if (!pod.assumed) {
    HeedNomination(pod, before);
    if (!relabelled && !respecified && Waits(key)) return;
    unschedulable_.erase(key);
    restricted_.erase(key);
    Enqueue(key);
  }
}

void Scheduler::Resize(Pod& pod) {
  Amounts requests = MakePodInfo(*pod.info.pod).requests;
  if (requests == pod.info.requests) return;
  const std::string node = pod.node;
  const bool nominated = pod.nominated;
  Release(pod);
  pod.info.requests = std::move(requests);
  if (nominated) {
    Nominate(pod, node);
  } else if (!node.empty()) {
    Account(pod, node);
  }
  RetryUnschedulable();
}

void Scheduler::Account(Pod& pod, const std::string& node) {
  if (const auto row = table_.Find(node)) {
    table_.AddPod(*row, pod.info);
    pod.node = node;
  } else {
    waiting_for_node_[node].insert(pod.info.key);
  }
}

void Scheduler::Release(Pod& pod) {
  if (pod.node.empty()) return;
  if (const auto row = table_.Find(pod.node)) table_.RemovePod(*row, pod.info);
  pod.node.clear();
  if (pod.nominated) nominated_.erase({pod.info.priority, pod.info.key});
  pod.nominated = false;
}

void Scheduler::Enqueue(const std::string& key) {
  const Pod& pod = pods_.at(key);
  queue_.insert({-pod.info.priority, pod.order, key});
  PostPass();
}

void Scheduler::RetryRestricted() {
  for (const std::string& key : std::exchange(restricted_, {})) {
    unschedulable_.erase(key);
    Enqueue(key);
  }
}

void Scheduler::RetryUnschedulable() {
  restricted_.clear();
  const std::set<std::string> keys = std::exchange(unschedulable_, {});
  for (const std::string& key : keys) Enqueue(key);
}

void Scheduler::Remind() {
  if (reminder_ != 0) return;
  reminder_ = loop_->PostAfter(kReminder, [this] {
    reminder_ = 0;
    RetryUnschedulable();
  });
}

void Scheduler::PostPass() {
  if (pass_posted_) return;
  pass_posted_ = true;
  loop_->Post([this, alive = alive_] {
    pass_posted_ = false;
    if (*alive) Pass();
  });
}

std::unique_ptr<Topology> Scheduler::NeighboursOf(const Pod& pod) const {
  if (!pod.concerned && affecting_.empty()) return nullptr;
  std::vector<PlacedPod> placed;
  std::vector<PlacedPod> expected;
  const auto add = [&](const Pod& other) {
    if (other.node.empty() || &other == &pod) return;
    if (other.nominated && other.info.priority < pod.info.priority) return;
    if (const auto row = table_.Find(other.node)) {
      (other.nominated ? expected : placed).push_back({other.info.pod, *row});
    }
  };
  if (pod.concerned) {
    for (const auto& [key, other] : pods_) add(other);
  } else {
    for (const std::string& key : affecting_) add(pods_.at(key));
  }
  return std::make_unique<Topology>(*pod.info.pod, table_, placed, namespaces_, expected);
}

Placement Scheduler::Place(const Pod& pod, const PodVolumes* volumes) {
  // What is kept for less important ones, and for itself, is free to it.
  std::vector<std::pair<NodeRow, const PodInfo*>> yielding;
  const auto yield = [&](const Pod& other) {
    yielding.emplace_back(*table_.Find(other.node), &other.info);
    table_.RemovePod(yielding.back().first, other.info);
  };
  if (pod.nominated) yield(pod);
  for (const auto& [priority, key] : nominated_) {
    if (priority >= pod.info.priority) break;
    yield(pods_.at(key));
  }
  const std::unique_ptr<Topology> neighbours = NeighboursOf(pod);
  const auto kept = pod.nominated ? table_.Find(pod.node) : std::nullopt;
  Placement placement = table_.Place(pod.info, loop_->rng(), neighbours.get(), kept, volumes);
  if (!placement.row) {
    placement.ineligible = WhyIneligible(pod, placement);
    if (placement.ineligible.empty()) {
      table_.FindVictims(pod.info, budgets_, loop_->rng(), neighbours.get(), &placement);
    }
  }
  for (const auto& [row, info] : yielding) table_.AddPod(row, *info);
  return placement;
}

void Scheduler::Pass() {
  if (!SeesAll()) return;  // Whoever is not known yet may be more important.
  std::vector<std::string> placed;
  while (!queue_.empty() && placed.size() < kBatch) {
    const std::string key = std::get<2>(*queue_.begin());
    queue_.erase(queue_.begin());
    Pod& pod = pods_.at(key);
    const std::optional<Placement> attempt = pod.has_claims ? PlaceWithVolumes(pod) : Place(pod);
    if (!attempt) continue;
    const Placement& placement = *attempt;
    if (!placement.row) {
      OnUnplaced(pod, placement);
      continue;
    }
    const std::string& node = table_.Name(*placement.row);
    if (pod.node != node) Nominate(pod, "");
    Release(pod);
    pod.assumed = true;
    Account(pod, node);
    placed.push_back(key);
  }
  if (!placed.empty()) Bind(std::move(placed));
  if (!queue_.empty()) PostPass();
}

void Scheduler::OnUnplaced(Pod& pod, const Placement& placement) {
  if (placement.victims) {
    Preempt(pod, *placement.victims);
  } else if (placement.ineligible.empty()) {
    Nominate(pod, "");  // It has nothing to hope for there.
  }
  unschedulable_.insert(pod.info.key);
  if (pod.restricted) restricted_.insert(pod.info.key);
  unschedulable_attempts_.Increment();
  ReportFailure(pod, "Unschedulable", placement.Message(table_.size()));
}

void Scheduler::TryAgain(const std::string& key) {
  restricted_.erase(key);
  if (unschedulable_.erase(key) > 0) Retry(key, 0);
}

void Scheduler::Retry(const std::string& key, int failures) {
  if (!retries_.insert(key).second) return;
  const absl::Duration pause =
      std::min(kFirstRetry * (1 << std::min(failures, kDoublings)), kLongestRetry);
  loop_->PostAfter(pause, [this, alive = alive_, key] {
    if (!*alive || retries_.erase(key) == 0) return;
    const auto it = pods_.find(key);
    if (it == pods_.end() || it->second.assumed || unschedulable_.contains(key)) return;
    const auto& pod = it->second.object->As<corev1::Pod>();
    if (pod.spec().node_name().empty() && IsOurs(pod)) Enqueue(key);
  });
}

}  // namespace skiff::scheduler
