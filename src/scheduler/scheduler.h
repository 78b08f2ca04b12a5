// Binds pods to nodes: watches both, keeps the node table, places what is pending in order of
// priority and age, and commits bindings in batches. For a pod that fits nowhere, less important
// ones are removed from a node, which is then kept for it.
//
// Threads: Start and Stop from any thread but the loop's; everything else happens on the loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/log.h"
#include "base/metrics.h"
#include "client/client.h"
#include "scheduler/budgets.h"
#include "scheduler/node_table.h"
#include "scheduler/pod_matcher.h"
#include "scheduler/topology.h"

namespace skiff::scheduler {

// How the scheduler tells about a pod: `type` is Normal or Warning.
using RecordEvent = std::function<void(const api::Object& pod, absl::string_view type,
                                       absl::string_view reason, const std::string& message)>;

class VolumeBinding;

class Scheduler {
 public:
  // Everything given outlives it. `record` is called on the loop.
  Scheduler(client::Client* client, Executor* loop, RecordEvent record, Logger logger,
            Metrics* metrics);
  ~Scheduler();

  // Both on the loop.
  void Start();
  void Stop();

  // Nothing is left to do, and nothing will be unless somebody else changes the cluster: the views
  // are complete, every pod is bound or was found to fit nowhere, nothing is in flight, and no
  // binding that failed is to be tried again. On the loop.
  bool Settled() const;
  // The newest revision of pods it has seen. On the loop.
  uint64_t view_revision() const { return view_revision_; }
  // What it is at, for people. On the loop.
  struct View {
    std::vector<std::string> queued;  // Pods, as "namespace/name"; also those to be tried again.
    int in_flight = 0;
    std::map<std::string, std::string> pending;  // Why they are on no node, where it is known.
    uint64_t nodes = 0;
  };
  View Inspect() const;

 private:
  struct Pod {
    api::ObjectPtr object;
    PodInfo info;
    std::string node;        // Accounted to it; empty: to none.
    bool assumed = false;    // Placed here, the binding not yet seen in the watch.
    bool nominated = false;  // The node is only kept for it, while others go.
    uint64_t order = 0;      // Of its first sight.
    std::string why_not;     // The last reason it could not be placed,
    std::string told_node;   // the node that was kept for it then, and when it was told.
    absl::Time told_at = absl::InfinitePast();
    int failed_bindings = 0;     // In a row.
    std::string failed_because;  // The last of them.
    bool concerned = false;      // Has rules about its neighbours,
    bool restricted = false;     // some of which decide where it may be.
    bool has_claims = false;
  };
  // What waits is tried again, and told of, at least so often.
  static constexpr absl::Duration kReminder = absl::Minutes(5);
  using QueueKey = std::tuple<int32_t, uint64_t, std::string>;  // -priority, order, pod key

  using OnEvents = void (Scheduler::*)(std::vector<client::WatchEvent> events);
  std::unique_ptr<client::Watch> Watch(const api::ResourceInfo& resource, OnEvents on_events);
  // What there was when the watch began has been seen.
  void Note(const client::WatchEvent& event, bool* seen);
  bool SeesAll() const { return nodes_seen_ && pods_seen_ && namespaces_seen_ && budgets_seen_; }
  void OnNodes(std::vector<client::WatchEvent> events);
  void OnNamespaces(std::vector<client::WatchEvent> events);
  void OnBudgets(std::vector<client::WatchEvent> events);
  void OnPods(std::vector<client::WatchEvent> events);
  void OnPod(const client::WatchEvent& event);
  Pod& Meet(const std::string& key, const corev1::Pod& now);
  void Forget(const std::string& key);
  void Restart(absl::Status why);
  // The pod asks for other resources than it did, or holds others.
  void Resize(Pod& pod);
  // Nothing has changed yet that makes another attempt worth while.
  bool Waits(const std::string& key) const {
    return unschedulable_.contains(key) || retries_.contains(key);
  }
  void Account(Pod& pod, const std::string& node);
  void Release(Pod& pod);
  void Enqueue(const std::string& key);
  void RetryUnschedulable();
  // Those that wait for other pods rather than for nodes.
  void RetryRestricted();
  // Events are forgotten after an hour: what still waits is told of again.
  void Remind();
  void Retry(const std::string& key, int failures);
  // The rules about its neighbours; null: there are none.
  std::unique_ptr<Topology> NeighboursOf(const Pod& pod) const;
  Placement Place(const Pod& pod, const PodVolumes* volumes = nullptr);
  // Places a pod that has claims. Returns nothing if the pod now waits for its volumes.
  std::optional<Placement> PlaceWithVolumes(Pod& pod);
  bool IsClaimInUse(const Pod& pod, const std::string& claim) const;
  void RetryPodsWithClaims();
  void PostPass();
  void Pass();
  void OnUnplaced(Pod& pod, const Placement& placement);
  // Keeps that node for the pod, and no other; empty: none.
  void Nominate(Pod& pod, const std::string& node);
  // Others may do so as well, with the status that was not so `before` (null: the pod is new).
  void HeedNomination(Pod& pod, const api::ObjectPtr& before);
  // Why nobody is removed for the pod now; empty: somebody may be.
  std::string WhyIneligible(const Pod& pod, const Placement& placement) const;
  void Preempt(Pod& pod, const Victims& victims);
  void OnPreempted(const std::string& key, const std::map<std::string, api::ObjectPtr>& victims,
                   const std::string& message, const absl::Status& status);
  // Sooner than the cluster changes.
  void TryAgain(const std::string& key);
  void Bind(std::vector<std::string> keys);
  void OnBound(const std::vector<std::string>& keys, absl::Status status);
  // Tells of it, and sets the condition PodScheduled.
  void ReportFailure(Pod& pod, const std::string& reason, const std::string& message);

  client::Client* const client_;
  Executor* const loop_;
  const RecordEvent record_;
  const Logger logger_;
  prometheus::Counter& bound_;
  prometheus::Counter& unschedulable_attempts_;

  NodeTable table_;
  std::map<std::string, Pod> pods_;
  std::map<std::string, std::set<std::string>> waiting_for_node_;  // Bound to a node not yet seen.
  std::set<QueueKey> queue_;
  std::set<std::string> unschedulable_;
  std::set<std::string> restricted_;  // Of these, the ones that wait for other pods as well.
  std::set<std::string> affecting_;   // Pods that keep others away, or draw them.
  std::set<std::string> retries_;     // What failed, and waits for another attempt.
  std::set<std::pair<int32_t, std::string>> nominated_;  // Priority and key of such pods.
  Budgets budgets_;
  Namespaces namespaces_;
  std::unique_ptr<VolumeBinding> volumes_;  // Null until a pod has a claim.
  bool nodes_seen_ = false;
  bool pods_seen_ = false;
  bool namespaces_seen_ = false;
  bool budgets_seen_ = false;
  uint64_t next_order_ = 0;
  uint64_t view_revision_ = 0;
  int in_flight_ = 0;
  bool pass_posted_ = false;
  bool running_ = false;
  Executor::TimerId restart_ = 0;
  Executor::TimerId reminder_ = 0;
  std::unique_ptr<client::Watch> node_watch_;
  std::unique_ptr<client::Watch> pod_watch_;
  std::unique_ptr<client::Watch> namespace_watch_;
  std::unique_ptr<client::Watch> budget_watch_;
  // Callbacks of commits check it: they may come after Stop.
  std::shared_ptr<bool> alive_;
};

}  // namespace skiff::scheduler
