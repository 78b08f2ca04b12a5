// The HTTP server behind a Service's healthCheckNodePort. As kube-proxy does, it answers every
// request with 200 if the node has a ready endpoint of the Service, and with 503 otherwise.
//
// Threads: the loop's.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "api/types.h"
#include "base/watched_socket.h"
#include "network/node_namespace.h"

namespace skiff::network {

class HealthCheckServer {
 public:
  // Listens on a free port of `router`, a router address of the node. kResourceExhausted: the
  // servers of this process have their share of its open files.
  static absl::StatusOr<std::unique_ptr<HealthCheckServer>> Open(const NodeNamespace& node,
                                                                 const Ip& router,
                                                                 UvExecutor* loop);

  ~HealthCheckServer();

  void Report(const metav1::ObjectMeta& service, size_t local_endpoints);
  uint16_t port() const { return port_; }

 private:
  struct Connection {
    std::unique_ptr<WatchedSocket> socket;
    std::string request;
  };

  explicit HealthCheckServer(UvExecutor* loop);
  void Accept();
  void Disconnect(uint64_t number);
  void Read(uint64_t number);

  UvExecutor* const loop_;
  std::unique_ptr<WatchedSocket> listener_;
  uint16_t port_ = 0;
  std::string response_;
  std::map<uint64_t, Connection> connections_;  // In the order of their arrival.
  uint64_t accepted_ = 0;
  Executor::TimerId accept_timer_ = 0;
};

}  // namespace skiff::network
