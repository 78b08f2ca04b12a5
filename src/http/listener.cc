#include "http/listener.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/host_call.h"
#include "base/run_on_loop.h"
#include "base/status.h"

namespace skiff::http {
namespace {

constexpr int kWaiting = 512;  // In the kernel's queue; more are turned away.
constexpr int kAtOnce = 64;    // Then others on the loop have their turn.
// Where the process may open no more files: who connects waits in the kernel's queue.
constexpr absl::Duration kShortage = absl::Milliseconds(100);

}  // namespace

struct Listener::Source {
  uv_poll_t poll;
  UniqueFd socket;
  Listener* listener;
};

Listener::Listener(UvExecutor* loop, std::function<void(UniqueFd)> take)
    : loop_(loop), take_(std::move(take)) {}

Listener::~Listener() { Close(); }

absl::Status Listener::ListenOn(UniqueFd bound) {
  absl::Status result = absl::UnavailableError("the server is closing");
  RunOnLoop(loop_, [&] {
    if (!*open_) return;
    if (listen(bound.get(), kWaiting) != 0) {
      result = ErrnoStatus(errno, "listen on a bound socket");
      return;
    }
    auto source = std::make_unique<Source>();
    const int error = uv_poll_init(loop_->uv_loop(), &source->poll, bound.get());
    if (error != 0) {
      result = ErrnoStatus(-error, "listen on a bound socket");
      return;
    }
    source->socket = std::move(bound);
    source->listener = this;
    Watch(source.get());
    sources_.push_back(source.release());
    result = absl::OkStatus();
  });
  return result;
}

void Listener::Watch(Source* source) {
  uv_poll_start(&source->poll, UV_READABLE, [](uv_poll_t* poll, int, int) {
    auto* const ready = reinterpret_cast<Source*>(poll);
    ready->listener->Accept(ready);
  });
}

void Listener::Accept(Source* source) {
  ReserveStandardDescriptors();
  for (int i = 0; i < kAtOnce; ++i) {
    UniqueFd connection(
        accept4(source->socket.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (connection.valid()) {
      take_(std::move(connection));
      continue;
    }
    if (errno == ECONNABORTED || errno == EINTR) continue;
    if (errno == EAGAIN) return;
    uv_poll_stop(&source->poll);
    loop_->PostAfter(kShortage, [this, open = open_, source] {
      if (*open) Watch(source);
    });
    return;
  }
}

void Listener::Close() {
  RunOnLoop(loop_, [this] {
    *open_ = false;
    for (Source* const source : std::exchange(sources_, {})) {
      uv_close(reinterpret_cast<uv_handle_t*>(&source->poll),
               [](uv_handle_t* closed) { delete reinterpret_cast<Source*>(closed); });
    }
  });
}

}  // namespace skiff::http
