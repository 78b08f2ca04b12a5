// One node's data plane: its namespace, pod links, Service proxy, policies and overlay. It repairs
// what somebody else deletes. What it has programmed stays in force after it stops.
//
// Threads: any but the loop's. Calls block.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/uv_executor.h"
#include "client/client.h"
#include "network/pod_links.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

class ServiceGate;

class NodeNetwork {
 public:
  // `client` and `loop` outlive the result.
  static absl::StatusOr<std::unique_ptr<NodeNetwork>> Open(NodeLayout layout,
                                                           client::Client* client, UvExecutor* loop,
                                                           Logger logger);
  // The same with one layout for each family, the primary family first.
  static absl::StatusOr<std::unique_ptr<NodeNetwork>> Open(std::vector<NodeLayout> layouts,
                                                           client::Client* client, UvExecutor* loop,
                                                           Logger logger);
  ~NodeNetwork();

  // Waits until Services are programmed. Gives up after a moment if the API is not available.
  void AwaitServices();
  // Stops following the API. With `remove`, removes everything from the kernel. Idempotent.
  absl::Status Stop(bool remove);

  // Binds a socket of `type` inside the node's namespace, and sends the traffic of the Service
  // "NAMESPACE/NAME" to it. The socket is not listening yet. `port` is below 1024.
  absl::StatusOr<UniqueFd> BindForService(const std::string& service, IpFamily family, int type,
                                          uint16_t port);
  // Sends the traffic of that Service to `backend`, in the backend's family.
  void RouteService(const std::string& service, Backend backend);
  // Moves the overlay, node ports and policies to another address of the machine.
  void SetUnderlay(const std::vector<NodeLayout>& moved);

  // Adds a gate that pods pass after that of NetworkPolicy. Call before any Attach.
  void AddGate(PodLinks::Gate gate);
  // The socket for nftables in the node's namespace; use it on the loop, until Stop. A large change
  // through any other socket overflows the notifications, and so causes a repair.
  NetlinkSocket* netfilter();
  // For the Ingress proxy; see wake/service_gate.h. Call it on the loop. Null after Stop.
  std::shared_ptr<ServiceGate> GateOfService(const std::string& service);

  PodLinks* pods() { return pods_.get(); }
  const NodeNamespace& node() const { return *node_; }

 private:
  class Reconciler;
  explicit NodeNetwork(UvExecutor* loop);
  absl::Status AwaitPolicies(const std::string& pod_uid, uint32_t number);

  UvExecutor* const loop_;
  std::unique_ptr<NodeNamespace> node_;
  std::unique_ptr<PodLinks> pods_;
  std::unique_ptr<Reconciler> reconciler_;  // Used and destroyed on the loop.
};

}  // namespace skiff::network
