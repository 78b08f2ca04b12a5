// Serves Ingresses on one machine: follows the API, and gives the reverse proxy its ports and
// routes. Until the first Ingress exists it only watches for one.
//
// Threads: the loop's, also for construction and destruction. `client` and `loop` outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/log.h"
#include "base/uv_executor.h"
#include "client/informer.h"
#include "network/wake/service_gate.h"

namespace skiff::network::ingress {

// The machine's first node.
struct IngressNode {
  std::string name;
  std::string address;    // Its InternalIP.
  std::string state_dir;  // Holds large request bodies, in files without names.
  std::string cluster_domain;
  bool ipv6 = false;  // Whether the cluster has IPv6. The proxy then listens in both families.
  GateFinder gate_of = nullptr;
};

class IngressController {
 public:
  IngressController(IngressNode node, client::Client* client, UvExecutor* loop, Logger logger);
  ~IngressController();

  // Call it after the node's InternalIP has changed.
  void SetNodeAddress(std::string address);

 private:
  class Reconciler;

  client::Informer ingresses_;
  std::unique_ptr<Reconciler> reconciler_;
};

}  // namespace skiff::network::ingress
