// Accepts the TCP connections of one listening socket.
//
// Threads: the loop's. Destroy it before the loop stops.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "base/watched_socket.h"
#include "network/sockets/socket_address.h"

namespace skiff::network {

class Acceptor {
 public:
  using Callback = std::function<void(UniqueFd socket, const Ip& peer)>;

  // Connections wait in the kernel until Start. They are non-blocking and have TCP_NODELAY.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Open(UniqueFd bound, UvExecutor* loop,
                                                        Callback accepted);
  ~Acceptor() { loop_->Cancel(pause_); }

  void Start() { socket_->Watch(/*readable=*/true, /*writable=*/false); }

 private:
  Acceptor(UvExecutor* loop, Callback accepted) : loop_(loop), accepted_(std::move(accepted)) {}
  void OnReady();

  UvExecutor* const loop_;
  const Callback accepted_;
  std::unique_ptr<WatchedSocket> socket_;
  Executor::TimerId pause_ = 0;
};

// Makes the close of a TCP socket send a reset, or with false end it in order again.
void ResetOnClose(int socket, bool reset = true);

}  // namespace skiff::network
