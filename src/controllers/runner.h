// Runs reconciles: a queue of keys, one worker a key, the whole plan as one
// transaction, and no second look at a key before the view shows what its own
// last plan wrote.
//
// Threads: the executor's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/log.h"
#include "base/metrics.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "controllers/plan.h"

namespace skiff::controllers {

// One informer a resource, shared by every controller of a loop. Those of custom resources come
// when their definition is established, and go with it.
class InformerSet {
 public:
  InformerSet(client::Client* client, Executor* executor);
  client::Informer& Of(const api::ResourceInfo& resource) { return *informers_.at(&resource); }
  template <typename T>
  client::Informer& Of() {
    return Of(api::ResourceOf<T>());
  }
  // Null: there is none now. By its resource, or by that one's qualified name ("jobs.batch").
  client::Informer* Find(const api::ResourceInfo& resource);
  client::Informer* Find(const std::string& qualified);
  // That kind, in whatever version, if there is a view of it; else null.
  const api::ResourceInfo* FindKind(const std::string& api_version, const std::string& kind) const;
  // How many a custom object asks for, by its definition. kFailedPrecondition: it has no scale.
  absl::StatusOr<int32_t> CustomReplicas(const api::Object& object);
  void Start();
  void Stop();
  // Every view is current. No plan is made while one is not: absence would not
  // mean gone.
  bool current() const;
  // The latest that any view shows.
  uint64_t revision() const;
  void ForEach(const std::function<void(client::Informer&)>& visit);
  // Before Start: visits each, and later those that come, before they have seen anything.
  void OnEach(std::function<void(client::Informer&)> visit);

 private:
  void FollowDefinitions();

  client::Client* const client_;
  Executor* const executor_;
  // In the order of api::Resources().
  std::vector<std::unique_ptr<client::Informer>> ordered_;
  std::map<std::string, std::unique_ptr<client::Informer>> custom_;  // By their definitions' names.
  std::map<const api::ResourceInfo*, client::Informer*> informers_;
  std::map<std::string, client::Informer*> by_name_;
  std::vector<std::function<void(client::Informer&)>> visitors_;
};

class Runner {
 public:
  using Reconcile = std::function<Plan(const std::string& key)>;

  // `metrics` may be null; else it gets skiff_controller_reconciles_total and
  // _errors_total.
  Runner(std::string name, client::Client* client, Executor* executor, InformerSet* informers,
         Logger logger, Metrics* metrics, Reconcile reconcile);
  ~Runner();

  void Enqueue(const std::string& key);
  // For a reconcile that starts a request of its own and plans no writes. Until Resume, the key is
  // not reconciled and the runner is not settled.
  void Suspend(const std::string& key) { in_flight_.insert(key); }
  void Resume(const std::string& key) {
    in_flight_.erase(key);
    Enqueue(key);
  }
  // What a quota or a policy refuses must hold up nothing else: after a refusal the plan is made
  // again without new objects, and then with one, two, four. To be asked by `reconcile`, which
  // heeds it then.
  Room RoomFor(const std::string& key);
  // Why a deletion of the key's last plan was refused, where they stand apart; empty: none was.
  std::string RefusalOf(const std::string& key) const;
  // How long after the first refusal of new objects they are asked for again; then twice as long
  // each time.
  void SetPause(absl::Duration first) { refused_pause_ = first; }
  // Looks again at keys that waited for the view. After every event of an
  // informer.
  void Pump();
  // Takes the queue up, for it may have waited until the views were complete.
  void Kick() {
    if (!queue_.empty()) Schedule();
  }
  void Stop() { stopped_ = true; }
  // See ControllerManager.
  bool Settled(absl::Duration within) const {
    return queue_.empty() && in_flight_.empty() && waiting_.empty() && !TriesAgainSoon() &&
           NextWake() > executor_->clock().Now() + within;
  }
  absl::Time NextWake() const;

  // What it is at, for people.
  struct View {
    std::string name;
    std::vector<std::string> queued;     // To be looked at.
    std::vector<std::string> in_flight;  // Their plans are being committed.
    std::vector<std::string> waiting;    // For the view to show what they wrote.
    std::map<std::string, int> failures;
    absl::Time next_wake;
    uint64_t reconciles = 0;
    std::string last_key;                  // Of the last plan that wanted writes,
    std::vector<std::string> last_writes;  // and these: "create pods default/web".
  };
  View Inspect() const;

  // The timer that wakes `key`, if there is one and it is no back-off; and that it was put off.
  Executor::TimerId WakeOf(const std::string& key) const;
  void Skipped(const std::string& key, absl::Duration time);

 private:
  void Schedule();
  void CountAdded();
  Plan TimedReconcile(const std::string& key);
  void Process();
  bool ViewReached(const std::string& key);
  // Commits the writes of `plan`: in steps, if an earlier plan of the key was too large.
  void Send(const std::string& key, Plan* plan, client::Callback<client::WriteResult> done);
  // Whether `status` makes the key's plans go in steps from now on.
  bool BeginsSteps(const std::string& key, const absl::Status& status);
  void CommitWhole(const std::string& key, Plan plan);
  // Each deletion by itself, all else together.
  void CommitApart(const std::string& key, Plan plan);
  // Notes what the view must show, and tells the events. Whether anything changed since `seen`, the
  // revision that the plan was made at.
  bool OnWritten(const std::string& key, const std::vector<EventNote>& events,
                 const client::WriteResult& result, uint64_t seen);
  bool IsRace(const std::string& key, const absl::Status& status) const;
  void OnRefused(const std::string& key, const absl::Status& status);
  // A plan that made so many objects has gone through.
  void Succeeded(const std::string& key, int creates);
  absl::Duration PauseAfter(const std::string& key, int failures) const;
  // Tries again, the later the more often it has failed.
  void BackOff(const std::string& key);
  void DropForbidden(Plan* plan) const;
  void NotePlan(const std::string& key, const Plan& plan);
  void TellFailed(const std::vector<EventNote>& events, const absl::Status& status);
  void WakeLater(const std::string& key, absl::Duration delay);
  static constexpr absl::Duration kShortestPause = absl::Milliseconds(5);
  bool TriesAgainSoon() const;

  const std::string name_;
  client::Client* const client_;
  Executor* const executor_;
  InformerSet* const informers_;
  const Logger logger_;
  const Reconcile reconcile_;
  absl::Duration refused_pause_ = kShortestPause;
  prometheus::Counter* reconciles_ = nullptr;
  prometheus::Counter* errors_ = nullptr;
  // The workqueue_* series of Kubernetes.
  struct QueueMetrics {
    prometheus::Counter& adds;
    prometheus::Counter& retries;
    prometheus::Gauge& depth;
    prometheus::Histogram& work_duration;
  };
  Metrics* const metrics_;
  std::unique_ptr<QueueMetrics> queue_metrics_;  // Null until the first key.
  client::EventRecorder events_;
  std::set<std::string> queue_;
  std::set<std::string> in_flight_;
  std::set<std::string> waiting_;
  // What the view must show before the key is looked at again: a revision by
  // resource.
  std::map<std::string, std::map<const api::ResourceInfo*, uint64_t>> written_;
  std::map<std::string, int> failures_;
  std::map<std::string, Room> rooms_;  // Where something was refused.
  bool heeds_room_ = false;
  std::set<std::string> in_steps_;               // Keys, until they have nothing to write.
  std::map<std::string, std::string> refusals_;  // See RefusalOf.
  struct Wake {
    Executor::TimerId timer;
    absl::Duration at;  // By the loop's monotonic clock.
  };
  std::map<std::string, Wake> wakes_;
  uint64_t count_ = 0;
  std::string last_key_;
  std::vector<std::string> last_writes_;
  bool scheduled_ = false;
  bool stopped_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::controllers
