// Port-forward over WebSocket, as clients without SPDY have it: one connection for each port that
// the request names, on two channels. The first message on either is the port, as two bytes, the
// lesser first.
//
//   0, 2, …  the bytes of the first, second … port's connection     1, 3, …  what went wrong with
//   it
//
// Threads: the server's loop.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "apiserver/http/port_session.h"
#include "apiserver/http/transport.h"
#include "http/websocket.h"

namespace skiff::apiserver::http {

inline constexpr absl::string_view kPortChannelProtocols[] = {"v4.channel.k8s.io",
                                                              "v4.base64.channel.k8s.io", ""};

// The ports that a request names: ?ports=80&ports=8080,9090. 400 BadRequest: none, or no ports.
absl::StatusOr<std::vector<uint16_t>> PortsOf(const Request& request);

void ServePortChannels(std::shared_ptr<WebSocket> socket, Executor* loop, PortPlace place,
                       const std::vector<uint16_t>& ports);

}  // namespace skiff::apiserver::http
