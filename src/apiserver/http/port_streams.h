// Port-forward over SPDY/3.1, by itself or within a WebSocket. For each connection to a port the
// client opens two streams, with these headers:
//
//   port: 8080   requestid: 7   streamtype: error    first, for what may go wrong
//   port: 8080   requestid: 7   streamtype: data     the connection's bytes
//
// Threads: the server's loop.
#pragma once

#include <memory>

#include "apiserver/http/port_session.h"
#include "apiserver/http/transport.h"
#include "http/spdy.h"

namespace skiff::apiserver::http {

// As client and server agree on it: on a connection of its own, and within a WebSocket.
inline constexpr absl::string_view kPortStreamProtocols[] = {"portforward.k8s.io"};
inline constexpr absl::string_view kPortTunnelProtocols[] = {"SPDY/3.1+portforward.k8s.io"};

void ServePortStreams(std::shared_ptr<Spdy> spdy, Executor* loop, PortPlace place);

}  // namespace skiff::apiserver::http
