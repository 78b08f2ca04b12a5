#include "base/watched_socket.h"

#include "base/status.h"

namespace skiff {

struct WatchedSocket::Handle {
  uv_poll_t poll;
  std::function<void()> on_ready;
};

absl::StatusOr<std::unique_ptr<WatchedSocket>> WatchedSocket::Open(UniqueFd socket,
                                                                   UvExecutor* loop,
                                                                   std::function<void()> on_ready) {
  auto handle = std::make_unique<Handle>();
  const int error = uv_poll_init(loop->uv_loop(), &handle->poll, socket.get());
  if (error != 0) return ErrnoStatus(-error, "watch a socket");
  handle->poll.data = handle.get();
  handle->on_ready = std::move(on_ready);
  return std::unique_ptr<WatchedSocket>(new WatchedSocket(std::move(socket), handle.release()));
}

WatchedSocket::~WatchedSocket() {
  uv_close(reinterpret_cast<uv_handle_t*>(&handle_->poll),
           [](uv_handle_t* poll) { delete static_cast<Handle*>(poll->data); });
}

void WatchedSocket::Watch(bool readable, bool writable) {
  // With no events this stops the handle.
  uv_poll_start(&handle_->poll, (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0),
                [](uv_poll_t* poll, int, int) { static_cast<Handle*>(poll->data)->on_ready(); });
}

}  // namespace skiff
