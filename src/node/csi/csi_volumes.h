// The volume manager for CSI: decides which operation (csi_operations.h) each pod's volume needs,
// runs one at a time for each volume, and retries it with a growing delay. Operations run beside
// the pod's own actions, so a driver that hangs keeps no container from being stopped.
//
// Threads: the node's event loop. Operations run on `pool`, which must have a thread for each.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/csi/csi_node_writer.h"
#include "node/csi/csi_operations.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class CsiVolumes {
 public:
  // Reads the records that an earlier process has left. The node must have host paths.
  CsiVolumes(const NodeContext& node, UvExecutor* loop, WorkPool* pool);
  ~CsiVolumes() { Stop(); }

  PluginHandler* plugin_handler() { return &drivers_; }

  // Asks for the CSI volumes of a pod whose references have been fetched. Returns true and fills
  // places->csi_volumes if all are published. Otherwise the pod is synced when one is.
  bool Request(const corev1::Pod& pod, const References& references, PodPlaces* places);
  // Whether a requested volume of the pod is not published yet.
  bool IsPending(const std::string& uid) const;
  // Whether a volume of the pod is left. The pod is synced when one has been torn down.
  bool Holds(const std::string& uid) const;

  // The UIDs of the pods that have a volume of an external driver.
  std::set<std::string> Consumers() const;
  // Tears down the volumes of a pod whose containers have ended because the node is stopping.
  void Release(const std::string& uid);
  // Whether that is in progress, with a driver that is registered and does not keep failing.
  bool IsReleasing(const std::string& uid) const;
  // The host paths at which external drivers may have published the pod's volumes.
  std::vector<std::string> TargetPathsOf(const std::string& uid) const;

  // Tears down the volumes of a pod that has ended or has been removed.
  void OnPodChanged(const std::string& uid);
  // No operation runs until the node knows all of its pods.
  void OnPodsListed();
  void OnNodeChanged();
  // Cancels the operations. The volumes stay as they are.
  void Stop();

 private:
  using Key = std::pair<std::string, std::string>;  // The pod's UID and the mount's name.
  enum class Operation { kNone, kPublish, kExpand, kTearDown };
  struct Entry {
    CsiMount mount;
    CsiProgress progress;
    bool ready = false;      // Containers may start: it is published, and expansion has been tried.
    bool expand = true;      // The claim has to be examined.
    bool republish = false;  // The interval of requiresRepublish has passed.
    bool busy = false;
    bool expansion_rejected = false;  // The driver's final error has been reported.
    Operation last = Operation::kNone;
    int failures = 0;  // Of `last`, in a row.
    Executor::TimerId retry = 0;
    Executor::TimerId republish_timer = 0;
    std::unique_ptr<client::Informer> claim;
  };
  struct Outcome {
    CsiProgress progress;
    absl::Status status;
    api::ObjectPtr expanded_claim;
  };

  bool IsWanted(const std::string& uid) const;
  Operation NextOperation(const Entry& entry) const;
  absl::Status CheckCanRun(const Entry& entry, Operation operation) const;
  void Step(const Key& key);
  // Steps every entry of a driver, or of all drivers if `driver` is empty.
  void StepAll(const std::string& driver);
  void Run(const Key& key, Operation operation);
  void OnDone(const Key& key, Operation operation, const Outcome& outcome);
  void OnFailure(const Key& key, Operation operation, const absl::Status& why);
  void OnDriverChanged(const std::string& driver);
  void WatchClaim(const Key& key, const std::string& name_space);
  void Erase(const Key& key);
  void CancelTimer(Executor::TimerId* timer);
  void ReportVolumesInUse();

  const NodeContext& node_;
  WorkPool* const pool_;
  const std::shared_ptr<CsiCalls> calls_;
  CsiDrivers drivers_;
  CsiNodeWriter writer_;
  std::map<Key, Entry> entries_;
  std::set<std::string> released_;  // By pod UID.
  bool pods_listed_ = false;
  bool stopped_ = false;
};

}  // namespace skiff::node
