// Binds pods to nodes: watches both, keeps the node table, places what is pending in order of
// priority and age, and commits bindings in batches. For a pod that fits nowhere, less important
// ones are removed from a node, which is then kept for it.
//
// Threads: Start and Stop from any thread but the loop's; everything else happens on the loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "base/log.h"
#include "base/metrics.h"
#include "client/client.h"
#include "client/event_recorder.h"
#include "scheduler/budgets.h"
#include "scheduler/commit_batcher.h"
#include "scheduler/gangs.h"
#include "scheduler/node_table.h"
#include "scheduler/offer_queue.h"
#include "scheduler/options.h"
#include "scheduler/pod_state.h"
#include "scheduler/scheduling_queue.h"

namespace skiff::scheduler {

// How the scheduler tells about a pod: `type` is Normal or Warning.
using RecordEvent = std::function<void(const api::Object& pod, absl::string_view type,
                                       absl::string_view reason, const std::string& message)>;

class VolumeBinding;

class Scheduler {
 public:
  // Everything given outlives it. `record` is called on the loop; if it is null, the scheduler
  // writes Events itself, in batches.
  Scheduler(client::Client* client, Executor* loop, RecordEvent record, Logger logger,
            Metrics* metrics, SchedulerOptions options = {});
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
  using Pod = PodState;
  // What waits is tried again, and told of, at least so often.
  static constexpr absl::Duration kReminder = absl::Minutes(5);

  using OnEvent = void (Scheduler::*)(const client::WatchEvent& event);
  struct EventBatch {
    OnEvent handle;
    bool* seen;  // Set once what there was when the watch began has been seen.
    std::vector<client::WatchEvent> events;
    size_t next = 0;
  };
  std::unique_ptr<client::Watch> Watch(const api::ResourceInfo& resource, OnEvent handle,
                                       bool* seen);
  // Handles a bounded part of the backlog. Pass continues with the rest.
  void HandleEvents();
  bool SeesAll() const { return nodes_seen_ && pods_seen_ && namespaces_seen_ && budgets_seen_; }
  bool IsOurs(const corev1::Pod& pod) const;
  // Why nobody here looks for a node for it; empty: somebody does, or it is on its way out.
  std::string WhyNotOurs(const corev1::Pod& pod) const;
  // Whether the pod waits for a node from this scheduler or from an external one.
  bool IsPending(const Pod& pod) const;
  void OnNode(const client::WatchEvent& event);
  void OnNodeDeleted(const std::string& name);
  void OnNamespace(const client::WatchEvent& event);
  void OnBudget(const client::WatchEvent& event);
  void OnPod(const client::WatchEvent& event);
  Pod& Meet(const std::string& key, const api::ObjectPtr& object);
  // Takes over a new state of a known pod. Returns true if its labels or its spec changed.
  bool Update(Pod& pod, const api::ObjectPtr& object);
  void Forget(Pod& pod);
  // Returns null if the pod is gone, even if another one has its name now.
  Pod* Find(const std::string& key, uint64_t order);
  void Restart(absl::Status why);
  // The pod asks for other resources than it did, or holds others.
  void Resize(Pod& pod);
  // Nothing has changed yet that makes another attempt worth while.
  bool Waits(const Pod& pod) const { return pod.parked || retries_.contains(pod.info.key); }
  void Account(Pod& pod, const std::string& node, bool nominated = false);
  void Release(Pod& pod);
  // Adds an accounted pod to the table or removes it, without releasing its node.
  void SetInTable(Pod& pod, bool in_table);
  // Takes the nominations of pods below this priority out of the table, and puts the others back.
  void YieldNominationsBelow(int32_t priority);
  void Enqueue(Pod& pod);
  void Notify(Changes changes);
  // Retries the pods that are nominated to this node, and notes kRoomChanged for the others.
  void OnRoomChanged(const std::string& node);
  // Events are forgotten after an hour: what still waits is told of again.
  void Remind();
  void Retry(Pod& pod, int failures);
  // Sets `restricted` if rules about neighbours took part in the decision.
  Placement Place(Pod& pod, const PodVolumes* volumes, bool* restricted, bool may_preempt = true);
  // Places a pod that has claims. Returns nothing if the pod now waits for its volumes.
  std::optional<Placement> PlaceWithVolumes(Pod& pod, bool* restricted);
  PodVolumes ExamineVolumes(const Pod& pod);
  // Parks the pod and returns true if its claims rule out every node for now.
  bool WaitsForVolumes(Pod& pod, const PodVolumes& volumes);
  // Adds the pod to `claim_users_`, or removes it.
  void IndexClaims(const Pod& pod, bool add);
  bool IsClaimInUse(const Pod& pod, const std::string& claim) const;
  // Parks a pod in a class of its own.
  void ParkAlone(Pod& pod, Changes changes);
  void PostPass();
  void Pass();
  // One scheduling attempt. Returns its cost, in attempts that find a node at once.
  size_t Attempt(Pod& pod);
  size_t CostOfAttempt(const Pod& pod) const;
  // Accounts the pod to its chosen node, ahead of the binding.
  void Assume(Pod& pod, NodeRow row);
  void OnUnplaced(Pod& pod, const Placement& placement, bool restricted);
  // Keeps that node for the pod, and no other; empty: none.
  void Nominate(Pod& pod, const std::string& node);
  // Others may do so as well, with the status that was not so `before` (null: the pod is new).
  // Returns true if the nomination changed.
  bool HeedNomination(Pod& pod, const api::ObjectPtr& before);
  // Why nobody is removed for the pod now; empty: somebody may be.
  std::string WhyIneligible(const Pod& pod, const Placement& placement) const;
  void Preempt(Pod& pod, const Victims& victims);
  void OnPreempted(Pod* pod, const std::map<std::string, api::ObjectPtr>& victims,
                   const std::string& message, const absl::Status& status);
  // Sooner than the cluster changes.
  void TryAgain(Pod& pod);
  // Commits through `batcher`. `done` is not called after Stop.
  void Commit(CommitBatcher* batcher, std::vector<client::Write> writes,
              absl::AnyInvocable<void(const absl::Status&) &&> done);
  // Binds assumed pods, all or none.
  void Bind(absl::Span<Pod* const> pods);
  void OnBound(Pod& pod, const absl::Status& status);
  void Record(const api::Object& pod, absl::string_view type, absl::string_view reason,
              std::string message);
  // Tells of it, and sets the condition PodScheduled.
  void ReportFailure(Pod& pod, const std::string& reason, const std::string& message);

  // gang_scheduling.cc
  struct GangTrial;
  // Call when the pod's state or assumption has changed.
  void UpdateGang(Pod& pod);
  void WakeGang(const std::string& name);
  // Returns the cost as Attempt does, or nothing if the pod may be scheduled on its own.
  std::optional<size_t> AttemptGang(Pod& pod);
  void PlaceGang(const std::vector<Pod*>& members, size_t needed);
  // Finds nodes for up to `needed` members, in their order. It leaves the table as it was.
  GangTrial TryGang(const std::vector<Pod*>& members, size_t needed);
  void ParkGang(const std::vector<Pod*>& members, const std::string& why, Changes awaited);
  void AwaitGangVolumes(const std::vector<Pod*>& members, const GangTrial& trial);

  // offers.cc
  void SendOffer(OfferQueue* external);
  // Returns the nodes that pass the pod's filters. Parks the pod if there are none.
  RowSet NodesToOffer(Pod& pod);
  void OnDecision(OfferQueue* external, const absl::StatusOr<OfferDecision>& decision);
  // Binds pods to their `accepted_node` if they fit. Returns true if any does.
  bool ApplyAssignments(absl::Span<Pod* const> pods);
  void OnDeclined(OfferQueue* external, const std::vector<Pod*>& pods,
                  const OfferDecision& decision);

  client::Client* const client_;
  Executor* const loop_;
  const RecordEvent record_;
  const Logger logger_;
  prometheus::Counter& bound_;
  prometheus::Counter& unschedulable_attempts_;
  prometheus::Histogram& algorithm_durations_;
  prometheus::Histogram& binding_durations_;

  // Separate batches, so that a rejected status update or Event does not delay bindings.
  CommitBatcher bindings_;
  CommitBatcher updates_;
  CommitBatcher event_writes_;
  client::EventRecorder events_;

  const Strategy default_strategy_;
  std::map<std::string, OfferQueue> external_;  // By schedulerName.
  const std::shared_ptr<OfferInbox> inbox_ = std::make_shared<OfferInbox>();

  std::deque<EventBatch> backlog_;
  NodeTable table_;
  absl::node_hash_map<std::string, Pod> pods_;
  std::map<std::string, std::set<std::string>> waiting_for_node_;  // Bound to a node not yet seen.
  SchedulingQueue queue_;
  std::set<std::string> retries_;  // What failed, and waits for another attempt.
  PodsInOrder nominated_;
  std::map<std::string, PodsInOrder> nominated_by_node_;
  int32_t yield_below_ = 0;                                  // See YieldNominationsBelow.
  std::map<std::string, std::set<const Pod*>> claim_users_;  // By "namespace/claim".
  Budgets budgets_;
  std::unique_ptr<VolumeBinding> volumes_;  // Null until a pod has a claim.
  Gangs gangs_;
  std::unique_ptr<GangSizes> gang_sizes_;  // Null until a pod is in a gang.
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
