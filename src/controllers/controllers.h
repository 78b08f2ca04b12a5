// All controllers of a control plane, on one loop, over one set of informers.
//
// Threads: the executor's.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "base/log.h"
#include "base/metrics.h"
#include "controllers/certificate_signer.h"
#include "controllers/controller.h"
#include "controllers/daemon_pods.h"
#include "controllers/disruption.h"
#include "controllers/job.h"
#include "controllers/node_lifecycle.h"
#include "controllers/pod_failures.h"
#include "controllers/runner.h"
#include "controllers/uid_index.h"

namespace skiff::controllers {

class SelectionIndex;

class ControllerManager {
 public:
  // Everything given outlives it. `off` names controllers that are not to run, of Names(); other
  // names mean nothing. `authority_pem`: the certificate by which clients in pods know the API;
  // empty: they have none. `sign`: null; certificates are signed elsewhere, or nowhere. `may`: see
  // certificate_signer.h.
  ControllerManager(client::Client* client, Executor* executor, Logger logger, Metrics* metrics,
                    const std::set<std::string>& off = {}, std::string authority_pem = "",
                    SignForClient sign = nullptr, MayHave may = nullptr,
                    ControllerSettings settings = {});
  ~ControllerManager();
  static const std::set<std::string>& Names();

  void Start();
  void Stop();

  // Nothing is left to do, and nothing will be for as long as `within` unless somebody else changes
  // the cluster: every queue is empty, nothing is in flight, the views are complete and show what
  // was written, and no key is to be looked at again by then, be it after a back-off (of a job's
  // pods, of a commit that failed) or at a time that a plan has named (a deadline, minReadySeconds,
  // ttlSecondsAfterFinished, the silence of a node, the age of an event). With zero: nothing left
  // to do now. Events may still be on their way: nothing depends on them.
  //
  //   while (!manager.Settled(absl::Seconds(15))) simulation.RunFor(absl::Milliseconds(20));
  bool Settled(absl::Duration within) const;
  // When a key is to be looked at again although nothing happens; InfiniteFuture if none is. A test
  // may let its clock jump there.
  absl::Time NextWake() const;

  // What each controller is at, for people.
  std::vector<Runner::View> Inspect() const;
  // How far each view has come, by "group/resource".
  std::map<std::string, uint64_t> ViewRevisions();
  // The timers that would find these nodes silent; and that time was passed over in which they were
  // heard.
  std::set<Executor::TimerId> SilenceTimers(const std::set<std::string>& nodes) const;
  void SkipSilence(const std::set<std::string>& nodes, absl::Duration time);

 private:
  Runner* Add(const std::string& name, Runner::Reconcile reconcile);
  void AddFromTable(const ControllerRow& row);
  void AddDefinitions();
  void AddApiServices();
  void AddRefusals();
  Plan WithRoom(Runner* runner, const api::Object& owner,
                absl::FunctionRef<Plan(Room room)> reconcile);
  void AddReplicaSets();
  void AddReplicationControllers();
  void AddDeployments();
  void AddDaemonSets();
  void NoteDaemonFailure(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void AddStatefulSets();
  void AddJobs();
  void AddCronJobs();
  void OnJobPod(const api::ObjectPtr& pod, Runner* runner);
  void AddGarbageCollector();
  void NoteGone(const std::string& uid);
  // Whether the owner is there as an object in that namespace names it.
  bool IsOwner(const metav1::OwnerReference& owner, const std::string& name_space);
  std::vector<api::ObjectPtr> OwnedBy(const std::string& uid);
  void AddNamespaces();
  void AddNodes();
  void AddPodGc();
  void ForgetNode(const api::Object& pod);
  void CountEnded(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void AddEvents();
  void AddDisruptions();
  void AddQuotas();
  void AddTokenSecrets();
  void AddSystemObjects(const api::ClusterNetwork& network);
  void AddRoleAggregation();
  void AddServiceCidrs();
  void AddServiceAddresses();
  void AddEndpointSlices();
  void AddEndpoints();
  void AddSliceMirroring();
  void AddClaimProtection();
  void AddVolumeProtection();
  void AddClassProtection();
  void AddCertificates(SignForClient sign, MayHave may);
  void AddDefaultAccounts();
  void AddAuthorityMaps();
  absl::StatusOr<Scaled> ScaleOf(const api::Object& controlled);
  NodeObserved Observe(const api::ObjectPtr& node);
  // Calls `enqueue` with the key of the controlling owner of that kind, for
  // both states of the object.
  void OnDependents(const api::ResourceInfo& of, const api::ResourceInfo& owner, Runner* runner);
  // Calls `enqueue` with every owner that may take on what nobody controls.
  template <typename Owner>
  void OnStrays(const api::ResourceInfo& of, Runner* runner);
  void OnOwn(const api::ResourceInfo& resource, Runner* runner);

  client::Client* const client_;
  Executor* const executor_;
  const Logger logger_;
  Metrics* const metrics_;
  const std::string authority_pem_;
  const ControllerSettings settings_;
  InformerSet informers_;
  std::vector<std::unique_ptr<Runner>> runners_;
  std::vector<std::unique_ptr<Reconciler>> from_table_;
  // By the uid of who keeps replicas: pods of theirs that nodes have refused.
  std::map<std::string, PodFailures> refusals_;
  // The job controller's, by the job's uid: failures of pods that were being deleted.
  std::map<std::string, LostFailures> lost_failures_;
  // The CronJob controller's, by the uid: when schedules were changed.
  std::map<std::string, absl::Time> rescheduled_;
  // The daemon set controller's, by the set's uid and the node.
  std::map<std::string, std::map<std::string, PodFailures>> daemon_failures_;
  // The node controller's, by the node's name: when it last gave a sign of life, and since when its
  // taints have been seen.
  struct NodeMemory {
    absl::Duration heard;
    std::optional<absl::Duration> suspected;  // When its silence was first noticed.
    std::map<std::string, absl::Time> taints;
  };
  std::map<std::string, NodeMemory> nodes_;
  int ready_nodes_ = 0;
  Runner* node_runner_ = nullptr;  // Null: switched off.
  // The pod collector's: since when a node that pods name has not been there.
  std::map<std::string, absl::Time> missing_nodes_;
  // And which pods have ended, the oldest first: when they were made, their keys.
  std::set<std::pair<int64_t, std::string>> ended_pods_;
  // The garbage collector's: who has which uid. Keys are
  // "resource.group|namespace/name".
  UidIndex by_uid_;
  // Shared by the Endpoints and EndpointSlice controllers.
  std::shared_ptr<SelectionIndex> selection_;
  // What every cluster has: of which resource, and what it is.
  std::map<std::string, std::pair<const api::ResourceInfo*, const google::protobuf::Message*>>
      system_objects_;
  Runner* replica_sets_ = nullptr;
  Runner* replication_ = nullptr;
  Runner* deployments_ = nullptr;
  Runner* daemon_sets_ = nullptr;
  Runner* stateful_sets_ = nullptr;
  Runner* namespaces_ = nullptr;
  Runner* jobs_ = nullptr;
  Runner* cron_jobs_ = nullptr;
  // The latest uids that it has seen go, and the order in which they did.
  absl::flat_hash_set<std::string> gone_;
  std::deque<std::string> gone_order_;
};

}  // namespace skiff::controllers
