// The reverse proxy of one machine: its two ports, and the threads that serve their connections.
//
// Threads: that of the loop it is given, which only accepts connections.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/log.h"
#include "base/uv_executor.h"
#include "http/listener.h"
#include "network/ingress/route_table.h"

namespace skiff::network::ingress {

class ProxyLoop;
struct ProxyShared;

class ReverseProxy {
 public:
  // Large request bodies are kept in `spool_directory`.
  ReverseProxy(UvExecutor* loop, std::string spool_directory, Logger logger);
  // Closes the ports and all connections.
  ~ReverseProxy();

  // Takes effect for the next request. No connection is closed.
  void SetRoutes(std::shared_ptr<const RouteTable> routes);
  // Call it after SetRoutes. Moves the HTTP or HTTPS listener to that address; port 0 closes it.
  // Accepted connections stay. If the port is taken, the error names the process that has it.
  absl::Status Listen(bool tls, const std::string& ip, uint16_t port);

 private:
  struct Port {
    std::string address;
    std::unique_ptr<http::Listener> listener;
    absl::Status failure;  // Of the last attempt, if there is no listener.
  };
  absl::Status StartLoops();

  UvExecutor* const loop_;
  const std::unique_ptr<ProxyShared> shared_;
  std::shared_ptr<const RouteTable> routes_;
  std::vector<std::unique_ptr<ProxyLoop>> loops_;
  size_t accepted_ = 0;
  Port plain_;
  Port secure_;
};

}  // namespace skiff::network::ingress
