// Stops a node's containers when Skiff stops with its pods, as deleting the pods would: preStop
// hooks, the stop signal, sidecars last, and SIGKILL after the grace period. The Pod objects stay,
// and no status is written meanwhile, because a container that was told to exit has not completed
// its work. Simulated pods are left to Node::Stop.
//
// Pods stop in groups (shutdown_order.h). The volumes of a group are unmounted before the next
// group begins, so that drivers and file servers can store what is still cached.
//
// Threads: the node's event loop.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/pods/node_context.h"

namespace skiff::node {

class CsiVolumes;

struct StoppingPod {
  std::string name;  // "NAMESPACE/NAME"
  absl::Duration grace_left;
};

class PodShutdown {
 public:
  // `csi` outlives it, and may be null.
  PodShutdown(const NodeContext& node, const std::unique_ptr<CsiVolumes>& csi)
      : node_(node), csi_(csi) {}

  // From now on the node starts no container. Idempotent.
  void Begin();
  // Ends the grace periods but keeps the order, and blocks for some seconds at most. The pods of
  // the last group may be left for the caller to kill. Any thread but the loop's.
  void Expedite();
  // Whether the usual plan of a pod that waits for its group's turn would start something.
  bool Forbids(const PodRecord& pod, const PodPlan& plan) const;
  // Whether Plan replaces the pod's usual plan. A pod that is being deleted keeps the usual one.
  bool Controls(const PodRecord& pod) const;
  // Returns the pod's next step, and sets its timer for the step after that.
  PodPlan Plan(const std::string& uid, PodRecord& pod) const;
  // The pods of the current group that are still worth waiting for; empty after the last group.
  std::vector<StoppingPod> Pending();
  // Whether Begin found the pod, so that it has had its chance to exit. Any thread after Begin.
  bool Includes(const std::string& uid) const { return uids_.contains(uid); }

 private:
  // A pod of the current group.
  struct Member {
    enum class Step { kStopping, kUnpublishing, kUnmounting };
    Step step = Step::kStopping;
    absl::Duration deadline;  // Of the step, by the monotonic clock.
    absl::Duration report_deadline = absl::InfiniteDuration();  // Of a finished pod's last status.
  };

  void Poll();
  void Advance();
  void BeginNextGroup();
  // Returns true once the next group need not wait for the pod.
  bool AdvanceMember(const std::string& uid, Member& member);
  void UnmountRemaining(const std::string& uid, const PodRecord& pod);
  bool HasOrderedWork() const;

  const NodeContext& node_;
  const std::unique_ptr<CsiVolumes>& csi_;
  bool began_ = false;
  std::set<std::string> uids_;
  std::map<std::string, Member> current_;
  std::deque<std::vector<std::string>> later_groups_;
  std::set<std::string> waiting_;  // The pods of `later_groups_`.
  // When the current group is killed, by the monotonic clock. Finite after Expedite.
  absl::Duration kill_at_ = absl::InfiniteDuration();
};

}  // namespace skiff::node
