#include "controllers/runner.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "client/commit_in_steps.h"

namespace skiff::controllers {
namespace {

constexpr char kManager[] = "kube-controller-manager";
// What fails is waited for while it is tried again within this time.
constexpr absl::Duration kSoon = absl::Seconds(1);

// So often in a row others get in between; then it is something else, as a webhook may answer with
// any code.
constexpr int kMostRaces = 5;

}  // namespace

InformerSet::InformerSet(client::Client* client, Executor* executor)
    : client_(client), executor_(executor) {
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (!resource.has_objects() || resource.stored_as != nullptr) continue;
    ordered_.push_back(std::make_unique<client::Informer>(client, executor, resource));
    informers_[&resource] = by_name_[resource.qualified()] = ordered_.back().get();
  }
  FollowDefinitions();
}

client::Informer* InformerSet::Find(const api::ResourceInfo& resource) {
  const auto it = informers_.find(&resource);
  return it == informers_.end() ? nullptr : it->second;
}

client::Informer* InformerSet::Find(const std::string& qualified) {
  const auto it = by_name_.find(qualified);
  return it == by_name_.end() ? nullptr : it->second;
}

void InformerSet::Start() {
  for (const auto& informer : ordered_) informer->Start();
}

void InformerSet::Stop() {
  for (const auto& informer : ordered_) informer->Stop();
  for (const auto& [name, informer] : custom_) informer->Stop();
}

bool InformerSet::current() const {
  return std::all_of(informers_.begin(), informers_.end(),
                     [](const auto& entry) { return entry.second->current(); });
}

uint64_t InformerSet::revision() const {
  uint64_t out = 0;
  for (const auto& [resource, informer] : informers_) out = std::max(out, informer->revision());
  return out;
}

void InformerSet::ForEach(const std::function<void(client::Informer&)>& visit) {
  for (const auto& informer : ordered_) visit(*informer);
  for (const auto& [name, informer] : custom_) visit(*informer);
}

void InformerSet::OnEach(std::function<void(client::Informer&)> visit) {
  ForEach(visit);
  visitors_.push_back(std::move(visit));
}

Runner::Runner(std::string name, client::Client* client, Executor* executor, InformerSet* informers,
               Logger logger, Metrics* metrics, Reconcile reconcile)
    : name_(std::move(name)),
      client_(client),
      executor_(executor),
      informers_(informers),
      logger_(std::move(logger)),
      reconcile_(std::move(reconcile)),
      metrics_(metrics),
      events_(client, executor, kManager, name_) {
  if (metrics == nullptr) return;
  const std::map<std::string, std::string> labels = {{"controller", name_}};
  reconciles_ = &metrics->Counter("skiff_controller_reconciles_total",
                                  "Keys that a controller has looked at", labels);
  errors_ = &metrics->Counter("skiff_controller_errors_total",
                              "Plans of a controller that could not be committed", labels);
}

Runner::~Runner() { *alive_ = false; }

void Runner::Enqueue(const std::string& key) {
  if (stopped_) return;
  if (queue_.insert(key).second) CountAdded();
  Schedule();
}

void Runner::CountAdded() {
  if (metrics_ == nullptr) return;
  if (queue_metrics_ == nullptr) {
    const std::map<std::string, std::string> labels = {{"name", name_}};
    queue_metrics_ = std::make_unique<QueueMetrics>(QueueMetrics{
        metrics_->Counter("workqueue_adds_total", "Keys added to a work queue.", labels),
        metrics_->Counter("workqueue_retries_total", "Keys retried after a back-off.", labels),
        metrics_->Gauge("workqueue_depth", "Keys in a work queue.", labels),
        metrics_->Histogram("workqueue_work_duration_seconds", "Time to reconcile a key.",
                            labels)});
  }
  queue_metrics_->adds.Increment();
  queue_metrics_->depth.Set(static_cast<double>(queue_.size()));
}

Plan Runner::TimedReconcile(const std::string& key) {
  if (queue_metrics_ == nullptr) return reconcile_(key);
  const absl::Duration began = executor_->clock().Monotonic();
  Plan plan = reconcile_(key);
  queue_metrics_->work_duration.Observe(
      absl::ToDoubleSeconds(executor_->clock().Monotonic() - began));
  return plan;
}

Room Runner::RoomFor(const std::string& key) {
  heeds_room_ = true;
  const auto room = rooms_.find(key);
  Room out = room == rooms_.end() ? Room() : room->second;
  out.in_steps = in_steps_.contains(key);
  return out;
}

std::string Runner::RefusalOf(const std::string& key) const {
  const auto refusal = refusals_.find(key);
  return refusal == refusals_.end() ? "" : refusal->second;
}

// Others got in between: the view will show it. Anything else is worth a word.
bool Runner::IsRace(const std::string& key, const absl::Status& status) const {
  const auto failures = failures_.find(key);
  return (failures == failures_.end() || failures->second < kMostRaces) &&
         (absl::IsAborted(status) || absl::IsNotFound(status) || absl::IsAlreadyExists(status));
}

void Runner::Succeeded(const std::string& key, int creates) {
  const auto room = rooms_.find(key);
  if (room != rooms_.end() && room->second.creates == 0) {
    room->second.creates = 1;
    return BackOff(key);
  }
  failures_.erase(key);
  if (room == rooms_.end()) return;
  room->second.creates *= 2;
  if (creates == 0 || room->second.creates >= kBurst) rooms_.erase(room);
}

absl::Duration Runner::PauseAfter(const std::string& key, int failures) const {
  const absl::Duration first = rooms_.contains(key) ? refused_pause_ : kShortestPause;
  return Backoff{first, absl::Seconds(60)}.Delay(failures);
}

void Runner::BackOff(const std::string& key) {
  if (queue_metrics_ != nullptr) queue_metrics_->retries.Increment();
  const absl::Duration pause = PauseAfter(key, failures_[key]++);
  const auto known = wakes_.find(key);
  if (known == wakes_.end() || known->second.at > executor_->clock().Monotonic() + pause) {
    WakeLater(key, pause);
  }
}

void Runner::Schedule() {
  if (std::exchange(scheduled_, true)) return;
  executor_->Post([this, alive = alive_] {
    if (!*alive) return;
    scheduled_ = false;
    if (!stopped_) Process();
  });
}

void Runner::Pump() {
  if (waiting_.empty()) return;
  for (const std::string& key : std::exchange(waiting_, {})) Enqueue(key);
}

bool Runner::ViewReached(const std::string& key) {
  const auto it = written_.find(key);
  if (it == written_.end()) return true;
  for (const auto& [resource, revision] : it->second) {
    const client::Informer* view = informers_->Find(*resource);
    if (view != nullptr && view->revision() < revision) return false;
  }
  written_.erase(it);
  return true;
}

// A namespace that is being deleted takes nothing new: its workloads are still counted and let go
// of, without what would only be refused.
void Runner::DropForbidden(Plan* plan) const {
  const auto forbidden = [this](const client::Write& write) {
    if (write.verb != client::Write::Verb::kCreate || write.object == nullptr) return false;
    const api::ObjectPtr home =
        informers_->Of<corev1::Namespace>().Get("/" + api::MetaOf(*write.object)->namespace_());
    return home != nullptr && home->meta().has_deletion_timestamp();
  };
  if (std::none_of(plan->writes.begin(), plan->writes.end(), forbidden)) return;
  std::vector<client::Write> kept;
  std::vector<int> places;  // By write: where it stands now; -1: nowhere.
  for (client::Write& write : plan->writes) {
    const bool stays = !forbidden(write);
    places.push_back(stays ? static_cast<int>(kept.size()) : -1);
    if (stays) kept.push_back(std::move(write));
  }
  plan->writes = std::move(kept);
  std::vector<EventNote> told;
  for (EventNote& note : plan->events) {
    bool stays = true;
    for (int* write : {&note.names_write, &note.of_write}) {
      if (*write < 0) continue;
      *write = places[*write];
      stays = stays && *write >= 0;
    }
    if (stays) told.push_back(std::move(note));
  }
  plan->events = std::move(told);
}

void Runner::Process() {
  if (!informers_->current()) return;  // Kicked when it is.
  for (const std::string& key : std::exchange(queue_, {})) {
    if (in_flight_.contains(key)) {
      queue_.insert(key);  // Taken up again when its commit is done.
      continue;
    }
    if (!ViewReached(key)) {
      waiting_.insert(key);
      continue;
    }
    if (reconciles_ != nullptr) reconciles_->Increment();
    ++count_;
    Plan plan = TimedReconcile(key);
    DropForbidden(&plan);
    if (!plan.writes.empty()) NotePlan(key, plan);
    WakeLater(key, plan.wake_at - executor_->clock().Now());
    if (plan.writes.empty()) {
      refusals_.erase(key);
      in_steps_.erase(key);
      for (const EventNote& note : plan.events) {
        events_.Record(*note.about, note.type, note.reason, note.message);
      }
      Succeeded(key, 0);
      continue;
    }
    in_flight_.insert(key);
    plan.apart =
        plan.apart && std::any_of(plan.writes.begin(), plan.writes.end(), [](const auto& write) {
          return write.verb == client::Write::Verb::kDelete;
        });
    if (!plan.apart) refusals_.erase(key);
    if (refusals_.contains(key)) {
      CommitApart(key, std::move(plan));
    } else {
      CommitWhole(key, std::move(plan));
    }
  }
  if (queue_metrics_ != nullptr) queue_metrics_->depth.Set(static_cast<double>(queue_.size()));
}

void Runner::NotePlan(const std::string& key, const Plan& plan) {
  last_key_ = key;
  last_writes_.clear();
  for (const client::Write& write : plan.writes) {
    const char* verb = write.verb == client::Write::Verb::kCreate   ? "create "
                       : write.verb == client::Write::Verb::kUpdate ? "update "
                                                                    : "delete ";
    const metav1::ObjectMeta* meta = write.object == nullptr ? nullptr : api::MetaOf(*write.object);
    std::string name = meta == nullptr ? write.name : meta->name();
    if (meta != nullptr && name.empty()) name = meta->generate_name() + "*";
    const std::string& name_space = meta == nullptr ? write.name_space : meta->namespace_();
    last_writes_.push_back(absl::StrCat(
        verb, write.resource == nullptr ? "" : std::string(write.resource->qualified()),
        write.subresource.empty() ? "" : "/", write.subresource, " ", name_space,
        name_space.empty() ? "" : "/", name));
  }
}

Runner::View Runner::Inspect() const {
  View out;
  out.name = name_;
  out.queued.assign(queue_.begin(), queue_.end());
  out.in_flight.assign(in_flight_.begin(), in_flight_.end());
  out.waiting.assign(waiting_.begin(), waiting_.end());
  out.failures = failures_;
  out.next_wake = NextWake();
  out.reconciles = count_;
  out.last_key = last_key_;
  out.last_writes = last_writes_;
  return out;
}

Executor::TimerId Runner::WakeOf(const std::string& key) const {
  const auto it = wakes_.find(key);
  return it == wakes_.end() || failures_.contains(key) ? 0 : it->second.timer;
}

void Runner::Skipped(const std::string& key, absl::Duration time) {
  const auto it = wakes_.find(key);
  if (it != wakes_.end() && !failures_.contains(key)) it->second.at += time;
}

void Runner::Send(const std::string& key, Plan* plan, client::Callback<client::WriteResult> done) {
  std::vector<client::Write> writes = client::By(kManager, std::move(plan->writes));
  if (!in_steps_.contains(key)) {
    return client_->Commit(std::move(writes), executor_, std::move(done));
  }
  client::CommitInSteps(client_, executor_, std::move(writes),
                        {plan->last_write, [this, alive = alive_] { return *alive && !stopped_; }},
                        [this, key, done = std::move(done)](absl::Status status,
                                                            client::WriteResult written) mutable {
                          if (status.ok()) return std::move(done)(std::move(written));
                          std::erase(written.objects, nullptr);
                          // The next plan must see the steps that were done.
                          OnWritten(key, {}, written, /*seen=*/0);
                          std::move(done)(std::move(status));
                        });
}

bool Runner::BeginsSteps(const std::string& key, const absl::Status& status) {
  return client::IsTooLarge(status) && in_steps_.insert(key).second;
}

void Runner::CommitWhole(const std::string& key, Plan plan) {
  const auto creates = static_cast<int>(std::count_if(
      plan.writes.begin(), plan.writes.end(),
      [](const client::Write& write) { return write.verb == client::Write::Verb::kCreate; }));
  Send(key, &plan,
       [this, alive = alive_, key, creates, apart = plan.apart, seen = informers_->revision(),
        events = std::move(plan.events)](const absl::StatusOr<client::WriteResult>& result) {
         if (!*alive) return;
         in_flight_.erase(key);
         if (stopped_) return;
         if (result.ok()) {
           Succeeded(key, creates);
           // A plan that changed nothing would be planned again for ever.
           if (OnWritten(key, events, *result, seen) || queue_.contains(key)) Enqueue(key);
           return;
         }
         if (BeginsSteps(key, result.status())) return Enqueue(key);
         OnRefused(key, result.status());
         const bool raced = IsRace(key, result.status());
         if (!raced && apart) {
           refusals_[key] = std::string(result.status().message());
           return Enqueue(key);
         }
         if (!raced) TellFailed(events, result.status());
         if (!raced && creates > 0 && heeds_room_) {
           rooms_[key] = {0, std::string(result.status().message())};
           return Enqueue(key);
         }
         BackOff(key);
         if (queue_.contains(key)) Schedule();
       });
}

void Runner::CommitApart(const std::string& key, Plan plan) {
  std::vector<Plan> parts(1);                // The first: all but the deletions.
  std::vector<std::pair<size_t, int>> home;  // By write: its part, and its place there.
  for (client::Write& write : plan.writes) {
    if (write.verb == client::Write::Verb::kDelete) parts.emplace_back();
    const size_t part = write.verb == client::Write::Verb::kDelete ? parts.size() - 1 : 0;
    home.emplace_back(part, static_cast<int>(parts[part].writes.size()));
    parts[part].writes.push_back(std::move(write));
  }
  for (EventNote& note : plan.events) {
    const int write = std::max(note.names_write, note.of_write);
    const auto [part, place] = write < 0 ? std::pair<size_t, int>(0, -1) : home[write];
    if (note.names_write >= 0) note.names_write = place;
    parts[part].events.push_back(std::move(note));
  }
  if (parts[0].writes.empty()) {
    for (const EventNote& note : parts[0].events) {
      events_.Record(*note.about, note.type, note.reason, note.message);
    }
    parts.erase(parts.begin());
  }
  struct Tally {
    size_t left;
    bool changed = false;
    bool failed = false;
    std::string refusal;
  };
  auto tally = std::make_shared<Tally>(Tally{parts.size()});
  const uint64_t seen = informers_->revision();
  for (Plan& part : parts) {
    Send(key, &part,
         [this, alive = alive_, key, tally, seen,
          events = std::move(part.events)](const absl::StatusOr<client::WriteResult>& result) {
           if (!*alive) return;
           if (result.ok()) {
             tally->changed |= OnWritten(key, events, *result, seen);
           } else if (BeginsSteps(key, result.status())) {
             tally->failed = true;
           } else {
             tally->failed = true;
             OnRefused(key, result.status());
             if (!IsRace(key, result.status())) {
               TellFailed(events, result.status());
               tally->refusal = std::string(result.status().message());
             }
           }
           if (--tally->left > 0) return;
           in_flight_.erase(key);
           if (stopped_) return;
           refusals_.erase(key);
           if (!tally->refusal.empty()) refusals_[key] = tally->refusal;
           if (tally->failed) {
             BackOff(key);
           } else {
             Succeeded(key, 0);
           }
           if (tally->changed || queue_.contains(key)) Enqueue(key);
         });
  }
}

bool Runner::OnWritten(const std::string& key, const std::vector<EventNote>& events,
                       const client::WriteResult& result, uint64_t seen) {
  bool changed = false;
  auto& written = written_[key];
  for (const api::ObjectPtr& object : result.objects) {
    uint64_t& revision = written[&object->resource()];
    revision = std::max(revision, object->revision());
    changed = changed || object->revision() > seen;
  }
  for (const EventNote& note : events) {
    std::string message = note.message;
    if (note.names_write >= 0) message += result.objects.at(note.names_write)->meta().name();
    events_.Record(*note.about, note.type, note.reason, message);
  }
  return changed;
}

void Runner::OnRefused(const std::string& key, const absl::Status& status) {
  if (errors_ != nullptr) errors_->Increment();
  if (!IsRace(key, status)) logger_.Warning("%s %s: %s", name_, key, status.message());
}

// What goes on failing is not waited for for ever.
bool Runner::TriesAgainSoon() const {
  return std::any_of(failures_.begin(), failures_.end(), [this](const auto& entry) {
    return PauseAfter(entry.first, entry.second) < kSoon;
  });
}

// All of it failed with the first write that was refused; who asked for it learns why.
void Runner::TellFailed(const std::vector<EventNote>& events, const absl::Status& status) {
  for (const EventNote& note : events) {
    if (note.names_write < 0 && note.of_write < 0) continue;
    const bool made = note.names_write >= 0;
    const std::string usual = made ? "Error creating: " : "Error deleting: ";
    events_.Record(*note.about, "Warning", made ? "FailedCreate" : "FailedDelete",
                   absl::StrCat(note.refusal.empty() ? usual : note.refusal, status.message()));
    return;
  }
}

absl::Time Runner::NextWake() const {
  absl::Duration next = absl::InfiniteDuration();
  for (const auto& [key, wake] : wakes_) next = std::min(next, wake.at);
  return executor_->clock().Now() + (next - executor_->clock().Monotonic());
}

void Runner::WakeLater(const std::string& key, absl::Duration delay) {
  if (const auto known = wakes_.find(key); known != wakes_.end()) {
    executor_->Cancel(known->second.timer);
    wakes_.erase(known);
  }
  if (delay == absl::InfiniteDuration()) return;
  delay = std::max(delay, absl::Milliseconds(1));
  // Schedules, deadlines and TTLs are wall clock times. Reconciling a key early is harmless.
  const absl::Time due = executor_->clock().Now() + delay;
  const Executor::TimerId timer = executor_->PostByWallClock(due, [this, alive = alive_, key] {
    if (!*alive) return;
    wakes_.erase(key);
    Enqueue(key);
  });
  wakes_[key] = {timer, executor_->clock().Monotonic() + delay};
}

}  // namespace skiff::controllers
