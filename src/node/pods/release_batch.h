// Delays the teardown of finished pods while further pods start, and then tears them down together.
// A teardown waits for the disk and for RCU grace periods, and so would delay the next pod's store
// writes and network; the kernel also frees many network namespaces for the cost of one.
//
// Threads: the node's event loop.
#pragma once

#include <set>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

// Returns whether a finished pod holds nothing that the next pod may need: host ports, devices,
// claims, a range of user IDs, a kept address, or volumes in memory or on disk. Pure.
bool MayDelayRelease(const corev1::Pod& pod);

class ReleaseBatch {
 public:
  explicit ReleaseBatch(const NodeContext& node) : node_(node) {}

  // Returns true if the pod's teardown must wait; the pod is synced when its batch is due.
  bool Holds(const std::string& uid, const PodRecord& pod);
  void OnPodStart();
  // Makes the batch due now.
  void Flush();
  bool empty() const { return waiting_.empty(); }

 private:
  void FlushIfDue();

  const NodeContext& node_;
  std::set<std::string> waiting_;  // Pod UIDs.
  // Both by the monotonic clock.
  absl::Duration first_added_;
  absl::Duration last_activity_;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::node
