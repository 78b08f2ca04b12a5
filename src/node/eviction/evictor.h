// Evicts pods that exceed their disk limits (eviction.h), and one pod at a time while the node is
// short of memory, disk or PIDs (pressure.h). It also tracks the Node's pressure conditions, which
// the node controller turns into taints.
//
// Threads: the node's event loop. Measurements run on the pools.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/config/pressure.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class Evictor {
 public:
  // `slow_pool` walks directory trees, which may take long.
  Evictor(const NodeContext& node, WorkPool* pool, WorkPool* slow_pool,
          std::function<void()> conditions_changed)
      : node_(node),
        pool_(pool),
        slow_pool_(slow_pool),
        conditions_changed_(std::move(conditions_changed)) {}

  // Checks the thresholds periodically from now on, if the node has any.
  void CheckPressureLater();
  // Checks the disk limits of running pods once.
  // A node without a threshold for its disk also checks whether that is full.
  void MeasureDisks();

  bool UnderPressure() const { return !shortage_seen_at_.empty() || disk_full_; }
  // Sets the conditions that hold. Those in `before` keep their transition times.
  void DescribePressure(const corev1::NodeStatus& before, corev1::NodeStatus* status) const;
  // Rejects a new pod that the current conditions do not admit, and returns whether it did.
  bool RejectsForPressure(PodRecord& pod);

 private:
  void CheckPressure();
  void CheckForFullDisk();
  void OnShortages(const std::vector<Shortage>& shortages);
  void UpdatePressureConditions(const std::vector<Shortage>& shortages);
  void EvictForPressure(const std::string& uid, const Shortage& shortage);
  void OnMeasured(const std::string& uid, const std::optional<std::string>& excess);

  const NodeContext& node_;
  WorkPool* const pool_;
  WorkPool* const slow_pool_;
  const std::function<void()> conditions_changed_;
  // By pressure condition, while it holds: the monotonic time at which its threshold was last met.
  std::map<std::string, absl::Duration> shortage_seen_at_;
  std::optional<absl::Duration> disk_short_since_;  // While nodefs.available is met.
  bool disk_full_ = false;  // Without a threshold it is reported, and no pod is evicted for it.
  std::set<std::string> measuring_;  // The uids of pods whose disk use is being measured.
};

}  // namespace skiff::node
