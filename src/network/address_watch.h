// Runs a check whenever this machine's addresses of one family change.
//
// Threads: the check runs on the watch's own thread and may block. The destructor waits for it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/ip_address.h"
#include "base/uv_executor.h"
#include "network/kernel/netlink_monitor.h"

namespace skiff::network {

class AddressWatch {
 public:
  // Calls `check` soon after the start and after each change. While it returns false, it is also
  // called every second. Watches the network namespace of the calling thread.
  static absl::StatusOr<std::unique_ptr<AddressWatch>> Start(IpFamily family,
                                                             std::function<bool()> check);
  ~AddressWatch();

 private:
  explicit AddressWatch(std::function<bool()> check) : check_(std::move(check)) {}
  void Schedule();

  const std::function<bool()> check_;
  UvExecutor loop_{"skiff-address"};
  // On the loop.
  std::unique_ptr<NetlinkMonitor> monitor_;
  Executor::TimerId timer_ = 0;
};

// Returns whether a link of this machine has `address`. Also returns true for a loopback address,
// and if the links cannot be listed. Unlike bind(2), it is not affected by ip_nonlocal_bind.
bool MachineHasAddress(const Ip& address);

}  // namespace skiff::network
