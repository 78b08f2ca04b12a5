// What the nodes of one process have on their machine: for each node the container runtimes and the
// network, and for all of them the network's event loop and the cluster DNS server.
//
// Threads: one at a time, and none of the loops'. Calls block on the kernel.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/cluster_network.h"
#include "base/elastic_pool.h"
#include "base/uv_executor.h"
#include "network/address_watch.h"
#include "network/dns/cluster_dns.h"
#include "network/egress/egress_network.h"
#include "network/ingress/ingress_controller.h"
#include "network/node_network.h"
#include "node/node.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/sandbox_runtime.h"
#include "worker/rootless.h"

namespace skiff::worker {

struct MachineOptions {
  std::string data_dir;  // Absolute. The names of cgroups are derived from it.
  api::ClusterNetwork network;
  // The range in which new nodes ask for their subnets. The cluster's own range takes precedence.
  std::optional<Subnet> preferred_range;
  // The address at which other machines reach this one. Unspecified if the cluster is local to it.
  Ip underlay;
  bool direct_routing = false;
  bool ipv6_routed = false;
  int64_t pod_max_pids = 0;                        // As ClusterOptions::pod_max_pids.
  std::map<std::string, std::string> process_env;  // As ClusterOptions::process_env.

  // These outlive the machine.
  client::Client* client = nullptr;
  UvExecutor* kubelet_loop = nullptr;
  runtime::ImageStore* images = nullptr;
  std::shared_ptr<LogSink> sink;
};

// The machine's address for a server that others reach at `host`: that address if the machine has
// it, unspecified if it is a loopback address or empty, and otherwise the machine's main address.
// The result is an IPv6 address only if the cluster has that family.
Ip UnderlayAddressFor(const std::string& host, const api::ClusterNetwork& cluster);

// Logs when the machine loses or regains the address of a server that others reach at `host`.
// Returns null if the server has no such address, or if it cannot be watched.
std::unique_ptr<network::AddressWatch> WatchServerAddress(const std::string& host,
                                                          const api::ClusterNetwork& cluster,
                                                          Logger logger);

class Machine {
 public:
  explicit Machine(MachineOptions options);
  ~Machine();

  // Registers the node, leases its pod subnet, and opens its runtimes and its network; pods that
  // are still running are reconnected. `kubelet` has the node's name, state directory and capacity,
  // and gets the runtimes, the network, the address, and the labels and annotations.
  absl::Status AddNode(node::NodeOptions* kubelet);

  // Returns a bound socket for each node, at which its pods reach the Service `kubernetes`.
  absl::StatusOr<std::vector<UniqueFd>> BindApi();
  // Instead of that: sends the traffic of the Service `kubernetes` to an API server elsewhere.
  void RouteApi(network::Backend server);

  // Moves the network of a machine with one node to the address `underlay`, and updates the address
  // and the annotations in `kubelet`, which AddNode has filled.
  absl::Status MoveTo(const Ip& underlay, node::NodeOptions* kubelet);

  // Call after the kubelets have stopped and before their loop does. The networks stay in the
  // kernel, unless `remove` is set or they serve no pod. Idempotent.
  absl::Status Stop(bool remove);

 private:
  struct NodeParts {
    std::string cgroup;
    std::unique_ptr<runtime::SandboxRuntime> containers;
    std::unique_ptr<runtime::SandboxRuntime> processes;
    std::unique_ptr<network::NodeNetwork> network;
    std::unique_ptr<network::egress::EgressNetwork> egress;
  };
  using Layouts = std::vector<network::NodeLayout>;  // The primary family first.
  absl::StatusOr<Layouts> PlanLayouts(int index, const node::NodeOptions& kubelet) const;
  absl::StatusOr<Layouts> Register(int index, node::NodeOptions* kubelet);
  absl::Status DescribeUnderlay(Layouts* layouts, node::NodeOptions* kubelet) const;
  absl::Status OpenRuntimes(int index, const node::NodeOptions& kubelet, NodeParts* parts);
  absl::Status OpenNetwork(int index, const Layouts& layouts, NodeParts* parts);
  absl::Status ServeDns(network::NodeNetwork* network);
  bool HasPods() const;

  const MachineOptions options_;
  UvExecutor network_loop_{"skiff-network"};
  network::dns::ClusterDns dns_;
  std::unique_ptr<RootlessHost> rootless_;                        // Null for root.
  std::unique_ptr<network::ingress::IngressController> ingress_;  // On the network's loop.
  // Deletes the files of removed pods. A disk that discards freed blocks takes a millisecond for
  // each directory, but works on many at once.
  ElasticPool deleters_{16};
  std::vector<NodeParts> nodes_;
};

}  // namespace skiff::worker
