// Forwards the page's requests to the API server with the user's credentials.
//
// Browsers allow six HTTP/1.1 connections to an origin but hundreds of WebSockets, so the page asks
// for watches and logs by WebSocket. A script cannot read the status of a failed handshake.
// Therefore the first message is the HTTP status in decimal, and the others are the body.
//
// Threads: Forward on the loop. Call Stop before the loop stops.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/executor.h"
#include "client/remote/kubeconfig.h"
#include "dashboard/terminal_relay.h"
#include "http/async_client.h"
#include "http/message.h"

namespace skiff::dashboard {

// Whether the path is one of the API server's that the page may use.
bool IsRelayedPath(absl::string_view path);

class ApiRelay {
 public:
  // `loop` outlives the relay. kInvalidArgument: the server's URL is malformed.
  static absl::StatusOr<std::unique_ptr<ApiRelay>> Create(client::RestConfig config,
                                                          Executor* loop);

  void Forward(std::shared_ptr<http::Exchange> exchange);
  void Stop() {
    terminals_.Stop();
    client_.Stop();
  }

 private:
  ApiRelay(client::RestConfig config, http::ClientOptions options, Executor* loop);
  http::ClientRequest UpstreamRequest(const http::Request& request) const;

  const client::RestConfig config_;
  Executor* const loop_;
  TerminalRelay terminals_;
  http::AsyncClient client_;
  http::ClientRequest base_;  // The URL and headers of every request, except for the token.
  bool may_send_token_ = false;
};

}  // namespace skiff::dashboard
