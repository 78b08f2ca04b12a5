// Connects the page's terminal to a pod's exec subresource.
//
// The first message to the page is the HTTP status in decimal, as in api_relay.h. After 101 the
// messages of the protocol v4.channel.k8s.io pass unchanged in both directions. After another
// status the next message is the error.
//
// Threads: Open on the loop. Each terminal has a thread, because http::WebSocketClient blocks. Call
// Stop before the loop stops.
#pragma once

#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "http/client.h"
#include "http/message.h"

namespace skiff::dashboard {

class TerminalRelay {
 public:
  // Whether the request asks for a WebSocket to the exec subresource of a pod.
  static bool IsAsked(const http::Request& request);

  // `loop` outlives the relay.
  TerminalRelay(http::ClientOptions options, Executor* loop);
  ~TerminalRelay();

  // `upstream` has the API server's URL and the user's credentials.
  void Open(http::Exchange& exchange, http::ClientRequest upstream);
  // Ends all terminals and joins their threads, which includes waiting for a handshake to finish or
  // time out. Idempotent.
  void Stop();

 private:
  class Terminal;
  struct Running;

  absl::Status Start(const std::shared_ptr<Terminal>& terminal, http::ClientRequest upstream);

  const http::ClientOptions options_;
  Executor* const loop_;
  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::unique_ptr<Running>> running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::dashboard
