// Follows changes to the host that a node's network depends on: it gives pods the MTU of the host's
// link, and restores the sysctls that another program has reset.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "network/kernel/netlink_monitor.h"
#include "network/pod_links.h"

namespace skiff::network {

class HostFollower {
 public:
  // Everything given outlives it. `on_refresh` is called after each change to the host's links or
  // addresses; its argument says whether the MTU of `node` has changed.
  HostFollower(NodeNamespace* node, PodLinks* pods, UvExecutor* loop, Logger logger,
               std::function<void(bool mtu_changed)> on_refresh);
  ~HostFollower();

  absl::Status Start();
  // Reads the host's state again soon. Call it after the node's underlay address has changed.
  void ScheduleRefresh();

 private:
  absl::Status Refresh();
  absl::Status RestoreSysctls();
  void ScheduleSysctlCheck();
  void Report(const absl::Status& status);

  NodeNamespace* const node_;
  PodLinks* const pods_;
  UvExecutor* const loop_;
  const Logger logger_;
  const std::function<void(bool mtu_changed)> on_refresh_;
  std::unique_ptr<NetlinkMonitor> monitor_;
  std::vector<std::string> outward_links_;  // The links on which the traffic of pods returns.
  int pods_mtu_;                            // The MTU that every pod link is known to have.
  absl::Status reported_;
  Executor::TimerId refresh_timer_ = 0;
  Executor::TimerId sysctl_timer_ = 0;
};

}  // namespace skiff::network
