// A non-blocking socket that an event loop watches.
//
// Threads: the loop's. Destroy it before the loop stops. The callback may destroy it.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"

namespace skiff {

class WatchedSocket {
 public:
  // Makes the socket non-blocking. `on_ready` runs when a watched event or an error is pending.
  static absl::StatusOr<std::unique_ptr<WatchedSocket>> Open(UniqueFd socket, UvExecutor* loop,
                                                             std::function<void()> on_ready);
  ~WatchedSocket();

  int fd() const { return socket_.get(); }
  // Initially nothing is watched.
  void Watch(bool readable, bool writable);

 private:
  struct Handle;
  WatchedSocket(UniqueFd socket, Handle* handle) : socket_(std::move(socket)), handle_(handle) {}

  UniqueFd socket_;
  Handle* const handle_;  // Freed when libuv has closed it.
};

}  // namespace skiff
