// Stops a node's containers when Skiff stops with its pods, as deleting the pods would: preStop
// hooks, the stop signal, sidecars last, and SIGKILL after the grace period. The Pod objects stay,
// and no status is written meanwhile, because a container that was told to exit has not completed
// its work. Simulated pods are left to Node::Stop.
//
// Threads: the node's event loop.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/node_context.h"

namespace skiff::node {

struct StoppingPod {
  std::string name;  // "NAMESPACE/NAME"
  absl::Duration grace_left;
};

class PodShutdown {
 public:
  explicit PodShutdown(const NodeContext& node) : node_(node) {}

  // From now on the node starts no container. Idempotent.
  void Begin();
  // Whether Plan replaces the pod's usual plan. A pod that is being deleted keeps the usual one.
  bool Controls(const PodRecord& pod) const;
  // Returns the pod's next step, and sets its timer for the step after that.
  PodPlan Plan(const std::string& uid, PodRecord& pod) const;
  // The pods that are still worth waiting for.
  std::vector<StoppingPod> Pending() const;
  // Whether Begin found the pod, so that it has had its chance to exit. Any thread after Begin.
  bool Includes(const std::string& uid) const { return uids_.contains(uid); }

 private:
  const NodeContext& node_;
  std::optional<absl::Duration> began_;  // By the monotonic clock.
  std::set<std::string> uids_;
};

}  // namespace skiff::node
