#include "scheduler/scheduler.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/backoff.h"
#include "base/status.h"
#include "scheduler/topology.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

// The loop runs other tasks, such as Stop, after this many attempts.
constexpr size_t kAttemptsPerPass = 256;
// Checking the volumes on this many nodes, or examining this many victims, counts as an attempt.
constexpr size_t kChecksPerAttempt = 512;
// No attempt starts while this many commits are in flight, which bounds the store's backlog.
constexpr int kMaxInFlight = 2048;
// Between attempts to bind one pod: doubled each time.
constexpr Backoff kRetryBackoff{absl::Seconds(1), absl::Seconds(10)};

}  // namespace

bool Scheduler::IsOurs(const corev1::Pod& pod) const {
  const std::string& name = pod.spec().scheduler_name();
  return (IsBuiltInScheduler(name) || external_.contains(name)) &&
         pod.spec().scheduling_gates().empty() && !pod.metadata().has_deletion_timestamp();
}

std::string Scheduler::WhyNotOurs(const corev1::Pod& pod) const {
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

Scheduler::Scheduler(client::Client* client, Executor* loop, RecordEvent record, Logger logger,
                     Metrics* metrics, SchedulerOptions options)
    : client_(client),
      loop_(loop),
      record_(std::move(record)),
      logger_(std::move(logger)),
      bound_(metrics->Counter("scheduler_schedule_attempts_total",
                              "Attempts to schedule pods, by result.", {{"result", "scheduled"}})),
      unschedulable_attempts_(metrics->Counter("scheduler_schedule_attempts_total",
                                               "Attempts to schedule pods, by result.",
                                               {{"result", "unschedulable"}})),
      algorithm_durations_(metrics->Histogram("scheduler_scheduling_algorithm_duration_seconds",
                                              "Time to choose a node for a pod.")),
      binding_durations_(metrics->Histogram("scheduler_framework_extension_point_duration_seconds",
                                            "Time to commit a binding.",
                                            {{"extension_point", "Bind"}})),
      bindings_(client, loop),
      updates_(client, loop),
      event_writes_(client, loop),
      events_(&event_writes_, loop, "kube-scheduler", "default-scheduler"),
      default_strategy_(options.default_strategy) {
  for (const ExternalScheduler& external : options.external) {
    external_[external.name].scheduler = external;
  }
}

Scheduler::~Scheduler() { SKIFF_CHECK(!running_); }

void Scheduler::Start() {
  running_ = true;
  alive_ = std::make_shared<bool>(true);
  {
    MutexLock lock(&inbox_->mutex);
    inbox_->loop = loop_;
  }
  node_watch_ = Watch(api::ResourceOf<corev1::Node>(), &Scheduler::OnNode, &nodes_seen_);
  namespace_watch_ =
      Watch(api::ResourceOf<corev1::Namespace>(), &Scheduler::OnNamespace, &namespaces_seen_);
  budget_watch_ =
      Watch(api::ResourceOf<policyv1::PodDisruptionBudget>(), &Scheduler::OnBudget, &budgets_seen_);
  pod_watch_ = Watch(api::ResourceOf<corev1::Pod>(), &Scheduler::OnPod, &pods_seen_);
}

void Scheduler::Stop() {
  running_ = false;
  if (alive_ != nullptr) *alive_ = false;
  node_watch_.reset();
  pod_watch_.reset();
  namespace_watch_.reset();
  budget_watch_.reset();
  volumes_.reset();
  gang_sizes_.reset();
  backlog_.clear();
  {
    MutexLock lock(&inbox_->mutex);
    inbox_->loop = nullptr;
  }
  for (auto& [name, external] : external_) {
    if (external.timer != 0) loop_->Cancel(external.timer);
    external = {std::move(external.scheduler)};
  }
  bindings_.Cancel();
  updates_.Cancel();
  for (Executor::TimerId* timer : {&restart_, &reminder_}) {
    if (*timer != 0) loop_->Cancel(*timer);
    *timer = 0;
  }
}

bool Scheduler::Settled() const {
  return running_ && restart_ == 0 && SeesAll() && backlog_.empty() && !queue_.HasWork() &&
         in_flight_ == 0 && !pass_posted_ && retries_.empty() &&
         (volumes_ == nullptr || volumes_->Settled()) &&
         (gang_sizes_ == nullptr || gang_sizes_->Settled());
}

Scheduler::View Scheduler::Inspect() const {
  View out;
  for (const auto& [position, pod] : queue_.active()) out.queued.push_back(pod->info.key);
  out.queued.insert(out.queued.end(), retries_.begin(), retries_.end());
  out.in_flight = in_flight_;
  for (const auto& [key, pod] : pods_) {
    if (!pod.object->As<corev1::Pod>().spec().node_name().empty()) continue;
    const std::string why = pod.parked ? pod.why_not
                            : pod.failed_bindings > 0
                                ? absl::StrCat("binding it failed: ", pod.failed_because)
                                : WhyNotOurs(pod.object->As<corev1::Pod>());
    if (!why.empty()) out.pending[key] = why;
  }
  out.nodes = table_.size();
  return out;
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
    queue_ = SchedulingQueue();
    retries_.clear();
    nominated_.clear();
    nominated_by_node_.clear();
    claim_users_.clear();
    gangs_ = Gangs();
    budgets_ = Budgets();
    nodes_seen_ = pods_seen_ = namespaces_seen_ = budgets_seen_ = false;
    in_flight_ = 0;
    Start();
  });
}

void Scheduler::Enqueue(Pod& pod) {
  queue_.Push(&pod);
  PostPass();
}

void Scheduler::Notify(Changes changes) {
  queue_.Notify(changes);
  if ((changes & (kRoomChanged | kOfferedPodsChanged)) != 0) {
    for (auto& [name, external] : external_) external.outdated = true;
  }
  if (queue_.HasWork()) PostPass();
}

void Scheduler::OnRoomChanged(const std::string& node) {
  if (const auto waiting = nominated_by_node_.find(node); waiting != nominated_by_node_.end()) {
    for (const auto& [position, pod] : waiting->second) {
      if (pod->parked) Enqueue(*pod);
    }
  }
  Notify(kRoomChanged);
}

void Scheduler::Remind() {
  if (reminder_ != 0) return;
  reminder_ = loop_->PostAfter(kReminder, [this] {
    reminder_ = 0;
    queue_.WakeAll();
    PostPass();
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

Placement Scheduler::Place(Pod& pod, const PodVolumes* volumes, bool* restricted,
                           bool may_preempt) {
  // What is kept for less important ones, and for itself, is free to it.
  YieldNominationsBelow(pod.info.priority);
  SetInTable(pod, false);
  Topology neighbours(*pod.info.pod, &table_);
  const auto kept = pod.nominated ? std::optional(pod.row) : std::nullopt;
  Placement placement;
  if (pod.external == nullptr) {
    placement = table_.Place(pod.info, loop_->rng(), &neighbours, kept, volumes);
  } else if (const auto accepted = table_.Find(pod.accepted_node)) {
    Feasible feasible{{}, &placement};
    feasible.rows.Set(*accepted, true);
    table_.Filter(pod.info, &neighbours, volumes, &feasible);
    if (!feasible.rows.empty()) placement.row = accepted;
  }
  if (!placement.row && may_preempt && pod.external == nullptr) {
    placement.ineligible = WhyIneligible(pod, placement);
    if (placement.ineligible.empty()) {
      table_.FindVictims(pod.info, budgets_, loop_->rng(), &neighbours, &placement);
    }
  }
  *restricted = neighbours.restricts();
  SetInTable(pod, pod.nominated);
  return placement;
}

void Scheduler::Pass() {
  if (!backlog_.empty()) HandleEvents();
  if (!SeesAll() || !backlog_.empty()) return;  // Whoever is not known yet may be more important.
  for (size_t cost = 0; cost < kAttemptsPerPass && in_flight_ < kMaxInFlight;) {
    Pod* pod = queue_.Pop();
    if (pod == nullptr) break;
    cost += Attempt(*pod);
  }
  for (auto& [name, external] : external_) {
    if (!external.busy && !external.waiting.empty()) SendOffer(&external);
  }
  updates_.Flush();
  bindings_.Flush();
  // Otherwise the completion of a commit posts the next pass.
  if (queue_.HasWork() && in_flight_ < kMaxInFlight) PostPass();
}

size_t Scheduler::CostOfAttempt(const Pod& pod) const {
  return 1 + (pod.has_claims ? table_.size() / kChecksPerAttempt : 0);
}

size_t Scheduler::Attempt(Pod& pod) {
  if (pod.external != nullptr) {
    queue_.Remove(&pod);
    if (pod.accepted_node.empty()) {
      pod.external->waiting.emplace(pod.position(), pod.info.key);
    } else {
      ApplyAssignments({&pod});
    }
    return CostOfAttempt(pod);
  }
  if (pod.gang_role == GangRole::kPending) {
    if (const std::optional<size_t> cost = AttemptGang(pod)) return *cost;
  }
  bool restricted = false;
  const absl::Duration began = loop_->clock().Monotonic();
  const std::optional<Placement> placement =
      pod.has_claims ? PlaceWithVolumes(pod, &restricted) : Place(pod, nullptr, &restricted);
  algorithm_durations_.Observe(absl::ToDoubleSeconds(loop_->clock().Monotonic() - began));
  const size_t cost = CostOfAttempt(pod);
  if (!placement) return cost;
  if (!placement->row) {
    OnUnplaced(pod, *placement, restricted);
    return cost + placement->pods_examined / kChecksPerAttempt;
  }
  Assume(pod, *placement->row);
  Bind({&pod});
  return cost;
}

void Scheduler::Assume(Pod& pod, NodeRow row) {
  const std::string& node = table_.Name(row);
  queue_.Remove(&pod);
  if (pod.node != node) Nominate(pod, "");
  Release(pod);
  pod.assumed = true;
  Account(pod, node);
  if (pod.gang_role != GangRole::kNone) UpdateGang(pod);
}

void Scheduler::ParkAlone(Pod& pod, Changes changes) {
  queue_.Park(&pod, pod.info.key, changes, loop_->clock().Now());
}

void Scheduler::OnUnplaced(Pod& pod, const Placement& placement, bool restricted) {
  if (placement.victims) {
    Preempt(pod, *placement.victims);
  } else if (placement.ineligible.empty()) {
    Nominate(pod, "");  // It has nothing to hope for there.
  }
  unschedulable_attempts_.Increment();
  ReportFailure(pod, "Unschedulable", placement.Message(table_.size()));
  const Changes changes = restricted ? kNeighborsChanged : kRoomChanged;
  if (pod.has_claims) return ParkAlone(pod, changes | kVolumesChanged);
  // A change on any node can satisfy such rules on the node that is kept for this very pod.
  if (pod.nominated && restricted) return ParkAlone(pod, changes);
  // If this pod has found victims, the next one of its class may find some as well.
  if (placement.victims) queue_.Remove(&pod);
  queue_.Park(&pod, ConstraintsKey(pod, restricted), changes, loop_->clock().Now());
}

void Scheduler::TryAgain(Pod& pod) {
  if (!pod.parked) return;
  queue_.Remove(&pod);
  Retry(pod, 0);
}

void Scheduler::Retry(Pod& pod, int failures) {
  if (!retries_.insert(pod.info.key).second) return;
  const absl::Duration pause = kRetryBackoff.Delay(failures);
  loop_->PostAfter(pause, [this, alive = alive_, key = pod.info.key] {
    if (!*alive || retries_.erase(key) == 0) return;
    const auto it = pods_.find(key);
    if (it != pods_.end() && !it->second.parked && IsPending(it->second)) Enqueue(it->second);
  });
}

}  // namespace skiff::scheduler
