// What a proxy changes of a request on its way to a server in the cluster, and of the answer on its
// way back. Pure.
//
// Threads: any.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "apiserver/http/transport.h"
#include "http/message.h"

namespace skiff::apiserver::http {

using Headers = std::vector<std::pair<std::string, std::string>>;

// Where a request goes, and how it got there.
struct ProxyRoute {
  std::string prefix;  // The path that stands for the server's root: "/api/v1/…/proxy".
  std::string path;    // What follows it, decoded: "/index.html".
  std::string host;    // The server: "10.1.2.3:80".
  std::string client;  // The address that asks, where it has one.
  Headers told;        // What else the server is to know of the request: who asks.
};

// The request line and headers for the server, in HTTP/1.1. Without what is between the client and
// us: who the client is, how the connection is used, and what only a proxy can say. `upgrades`: it
// asks for another protocol.
std::string ForwardedHead(const Request& request, const ProxyRoute& route, bool upgrades);
// Whether a body goes with it in chunks, since nobody knows how long it will be.
bool IsSentInChunks(const Request& request);

// Of the server's headers those that are for the client. A Location on the server leads back
// through the proxy.
Headers ReturnedHeaders(const Headers& headers, const Request& request, const ProxyRoute& route);

// Where a Location of the server's leads a client that sees it through the proxy. One to elsewhere,
// and one that begins where the client is, stay as they are.
std::string ReturnedLocation(const std::string& location, absl::string_view client_host,
                             const ProxyRoute& route);

// As a URL has it (RFC 3986, 3.3).
std::string EscapedPath(absl::string_view path);

}  // namespace skiff::apiserver::http
