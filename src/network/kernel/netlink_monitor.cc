#include "network/kernel/netlink_monitor.h"

#include "base/status.h"

namespace skiff::network {

NetlinkMonitor::NetlinkMonitor(UvExecutor* loop, NetlinkSocket socket,
                               std::function<bool(const NetlinkReply&)> matters,
                               std::function<void()> changed)
    : socket_(std::move(socket)),
      matters_(std::move(matters)),
      changed_(std::move(changed)),
      poll_(new uv_poll_t) {
  SKIFF_CHECK(uv_poll_init(loop->uv_loop(), poll_, socket_.fd()) == 0);
  poll_->data = this;
  uv_poll_start(poll_, UV_READABLE, OnReadable);
}

NetlinkMonitor::~NetlinkMonitor() {
  uv_close(reinterpret_cast<uv_handle_t*>(poll_),
           [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
}

void NetlinkMonitor::OnReadable(uv_poll_t* poll, int status, int /*events*/) {
  auto* self = static_cast<NetlinkMonitor*>(poll->data);
  bool changed = false;
  const bool complete = self->socket_.ReadNotifications(
      [&](const NetlinkReply& reply) { changed = changed || self->matters_(reply); });
  // An overflow shows as POLLERR, on which libuv stops the handle.
  if (status < 0) uv_poll_start(poll, UV_READABLE, OnReadable);
  if (changed || !complete) self->changed_();
}

}  // namespace skiff::network
