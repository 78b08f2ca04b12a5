// Delivers netlink notifications on an event loop.
//
// Threads: the loop's. No callback runs after destruction.
#pragma once

#include <functional>

#include "base/uv_executor.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

class NetlinkMonitor {
 public:
  // Calls `changed` when `matters` accepts a notification, or when notifications were lost.
  // `socket` has subscribed to its groups.
  NetlinkMonitor(UvExecutor* loop, NetlinkSocket socket,
                 std::function<bool(const NetlinkReply&)> matters, std::function<void()> changed);
  NetlinkMonitor(const NetlinkMonitor&) = delete;
  NetlinkMonitor& operator=(const NetlinkMonitor&) = delete;
  ~NetlinkMonitor();

 private:
  static void OnReadable(uv_poll_t* poll, int status, int events);

  NetlinkSocket socket_;
  const std::function<bool(const NetlinkReply&)> matters_;
  const std::function<void()> changed_;
  uv_poll_t* const poll_;  // Freed by libuv's close callback.
};

}  // namespace skiff::network
