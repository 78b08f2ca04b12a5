// The scheduler's volume checks: which nodes can reach the claims of a pod, and the writes that
// bind or provision its WaitForFirstConsumer claims on the chosen node.
//
// The informers start with the first pod that has a claim. Pods without claims never get here.
//
// Threads: the scheduler's loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/storage.h"
#include "client/informer.h"
#include "client/node_features.h"

namespace skiff::scheduler {

// The claims of one pod during one scheduling attempt.
class PodVolumes {
 public:
  // Why no node can take the pod; empty if Reject decides node by node.
  const std::string& failure() const { return failure_; }
  // True if the informers lag behind. The pod is retried when they change.
  bool incomplete() const { return incomplete_; }
  // True if all claims are bound, so that the pod itself can be bound.
  bool bound() const { return unbound_.empty(); }
  // What a node must enforce for the pod and its claims.
  client::NodeFeatureSet needed_features() const { return needed_features_; }

  // Returns why the node cannot reach the volumes, or null if it can.
  const char* Reject(const api::NodeIdentity& node) const;

  // Returns the changed volumes and claims that start binding on a node which Reject accepts.
  std::vector<api::MessagePtr> Reserve(const api::NodeIdentity& node) const;

  // Describes the first claim that is not bound yet. Requires !bound().
  std::string DescribeWait() const;
  // True if a claim may need a provisioner that is not part of Skiff.
  bool NeedsExternalProvisioner() const;

 private:
  friend class VolumeBinding;

  struct UnboundClaim {
    api::ObjectPtr claim;
    api::ObjectPtr storage_class;
    std::vector<api::ObjectPtr> matches;  // Existing volumes, best first.
    std::string selected_node;
    bool can_provision = false;
  };

  // Chooses a volume for each unbound claim, or null where one is to be provisioned.
  bool Choose(const api::NodeIdentity& node, std::vector<api::ObjectPtr>* chosen) const;

  std::string failure_;
  client::NodeFeatureSet needed_features_;
  bool incomplete_ = false;
  bool in_use_ = false;  // Another pod has one of its ReadWriteOncePod claims.
  std::vector<api::ObjectPtr> bound_volumes_;
  std::vector<UnboundClaim> unbound_;
};

class VolumeBinding {
 public:
  // Starts the informers. `changed` is called whenever a waiting pod is worth another attempt.
  VolumeBinding(client::Client* client, Executor* loop, std::function<void()> changed);
  ~VolumeBinding();

  struct Cluster {
    absl::FunctionRef<bool(const std::string& node)> has_node;
    // Whether another pod that has a node uses the claim.
    absl::FunctionRef<bool(const std::string& claim)> is_in_use;
  };
  PodVolumes Examine(const corev1::Pod& pod, const Cluster& cluster) const;

  // Commits the result of PodVolumes::Reserve. Examine sees the changes at once.
  void Commit(std::vector<api::MessagePtr> changes, std::function<void(absl::Status)> done);

  // The informers are current and no commit is in flight.
  bool Settled() const { return Current() && in_flight_ == 0; }

 private:
  bool Current() const { return claims_.current() && volumes_.current() && classes_.current(); }
  api::ObjectPtr Lookup(const client::Informer& informer, const std::string& key) const;
  void ExamineBound(const corev1::PersistentVolumeClaim& claim, const Cluster& cluster,
                    PodVolumes* out) const;
  void ExamineUnbound(const api::ObjectPtr& object, PodVolumes* out) const;

  client::Client* const client_;
  Executor* const loop_;
  client::Informer claims_;
  client::Informer volumes_;
  client::Informer classes_;
  // Claims and volumes as they were committed, by key, until their informer shows a newer state.
  std::map<std::string, api::ObjectPtr> assumed_;
  int in_flight_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::scheduler
