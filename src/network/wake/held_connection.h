// A client's TCP connection that the node has accepted for a Service: it waits, is connected to an
// endpoint, and is then relayed until both sides have ended. Destruction before that resets it.
//
// Threads: the loop's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "base/watched_socket.h"
#include "network/sockets/byte_pump.h"

namespace skiff::network {

class HeldConnection {
 public:
  enum class Stage : uint8_t {
    kWaiting,  // Also after a failed attempt to connect.
    kConnecting,
    kRelaying,
    kDraining,  // The endpoint has sent all, and the client has not closed yet.
    kEnded,
  };

  // `changed` is called after the stage has changed by itself. It may destroy this.
  HeldConnection(UniqueFd client, UvExecutor* loop, PipePool* pipes, std::function<void()> changed)
      : loop_(loop),
        changed_(std::move(changed)),
        waiting_client_(std::move(client)),
        upload_(pipes),
        download_(pipes) {}
  ~HeldConnection() { loop_->Cancel(timer_); }

  // `server` is connecting. Call it in the stage kWaiting.
  absl::Status Connect(UniqueFd server);
  // Whether a waiting client has closed at least its sending side.
  bool ClientHasClosed() const;
  Stage stage() const { return stage_; }

 private:
  void OnServerReady();
  void Pump();
  void SetTimer(absl::Duration delay, Stage then);
  void Enter(Stage stage);

  UvExecutor* const loop_;
  const std::function<void()> changed_;
  UniqueFd waiting_client_;  // Its input stays in the kernel until the relay starts.
  std::unique_ptr<WatchedSocket> client_;
  std::unique_ptr<WatchedSocket> server_;
  BytePump upload_;
  BytePump download_;
  Stage stage_ = Stage::kWaiting;
  Executor::TimerId timer_ = 0;
};

}  // namespace skiff::network
