// The outgoing HTTP client for event loops. Requests, responses and errors are those of client.h.
//
//   const auto id = client.Start({.url = watch_url},
//       {.loop = loop, .on_data = [](absl::string_view data) { … },
//        .on_done = [](absl::StatusOr<http::ClientResponse> response) { … }});
//
// Threads: any. One thread starts with the first request and drives all of them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "http/client.h"

namespace skiff::http {

struct AsyncHandlers {
  // Where the callbacks run, in order. It outlives the client's Stop(). Null: on the client's
  // thread, where they must not block.
  Executor* loop = nullptr;
  // Called before the first on_data, for a 2xx response whose body is streamed. Optional.
  std::function<void(const ClientResponse& head)> on_head;
  // Streams a 2xx body; other bodies are collected. The server is not read while the loop is more
  // than 1 MiB behind. Unset: every body is collected.
  std::function<void(absl::string_view data)> on_data;
  // Called once and last, unless the request is cancelled by its id.
  absl::AnyInvocable<void(absl::StatusOr<ClientResponse>) &&> on_done;
};

class AsyncClient {
 public:
  using RequestId = uint64_t;  // Never 0.

  // Requests beyond `max_connections_per_host` wait for a connection. 0: no limit. A connection
  // is kept for later requests while there are at most `max_kept_connections`. 0: libcurl decides.
  explicit AsyncClient(ClientOptions options = {}, int max_connections_per_host = 0,
                       int max_kept_connections = 0);
  // Stops.
  ~AsyncClient();

  // After Stop(), on_done gets kCancelled: within this call if there is no loop.
  RequestId Start(ClientRequest request, AsyncHandlers handlers);

  // Drops a request. On the request's loop, none of its callbacks runs after this returns; from
  // another thread one may be running. Unknown and finished ids are ignored.
  void Cancel(RequestId id);
  // Stops or resumes reading a streamed body. Data that was read already is still delivered.
  void SetPaused(RequestId id, bool paused);

  // Ends the current requests with kCancelled, soon.
  void CancelAll();
  // Does the same for current and future requests, and joins the thread. Callbacks that were posted
  // to a loop still run there. Idempotent; not from a callback on the client's thread.
  void Stop();

 private:
  class Engine;
  const std::shared_ptr<Engine> engine_;  // Posted callbacks share it.
};

}  // namespace skiff::http
