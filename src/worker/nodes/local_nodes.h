// The nodes of a cluster that run in this process: their agents, runtimes, images and networks.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/cluster_network.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "client/client.h"
#include "client/node_api.h"
#include "loops/loops.h"
#include "network/simulated_network.h"
#include "node/node.h"
#include "runtime/fake/fake_runtime.h"
#include "runtime/image/image_puller.h"
#include "runtime/image/image_store.h"
#include "skiff/cluster.h"
#include "worker/nodes/custom_runtime.h"
#include "worker/nodes/gated_client.h"
#include "worker/nodes/stop_wait.h"

namespace skiff::network {
class AddressWatch;
}  // namespace skiff::network

namespace skiff::worker {
class Machine;
}  // namespace skiff::worker

namespace skiff::worker {

struct LocalNodesOptions {
  int count = 1;
  std::string prefix;       // Of their names, where other members of the cluster have nodes, too.
  std::string worker_name;  // Set for the single node of a worker; `reached_at` is its address.
  std::map<std::string, std::string> labels;
  std::map<std::string, std::string> annotations;
  runtime::ClusterImageSource cluster_images;  // Optional.
  // Called when Start fails, while the loops on which the client answers still exist.
  std::function<void()> on_failure;
  // Returns the kubelet port of a node whose address is known, or 0 for none. Optional.
  std::function<int(const node::NodeOptions&)> kubelet_port;
  RuntimeKind runtime = RuntimeKind::kLinux;
  bool lightweight = false;  // As ClusterOptions::lightweight_nodes.
  std::string home;          // Of the whole cluster.
  // What each node has; 0: what the machine has.
  int64_t cpu_millis = 0;
  int64_t memory_bytes = 0;
  int64_t disk_bytes = 0;
  std::vector<CustomRuntime> custom_runtimes;
  std::string registries_file;
  std::string devices_file;
  bool direct_routing = false;
  bool ipv6_routed = false;
  std::string eviction_hard;
  bool strict = false;
  int64_t pod_max_pids = 0;
  std::shared_ptr<const node::PodRules> pod_rules;  // Optional.
  node::LimitationLog* limitation_log = nullptr;    // Optional; outlives the nodes.
  blobs::NodeCache* blob_cache = nullptr;           // Likewise.
  std::map<std::string, std::string> process_env;
  bool api_in_pods = false;  // Whether real pods are to find the API at its service's address.
  api::ClusterNetwork network;
  std::string reached_at;  // The host part of this server's address; empty if it has none.
};

class LocalNodes final : public client::NodeDirectory {
 public:
  // Blocks on the kernel. Nothing is left behind by a failure.
  static absl::StatusOr<std::unique_ptr<LocalNodes>> Start(LocalNodesOptions options,
                                                           client::Client* client, Loops* loops,
                                                           std::shared_ptr<LogSink> sink,
                                                           Metrics* metrics);
  ~LocalNodes() override;

  // As Cluster::StopPods.
  absl::Status StopPods(absl::Duration timeout);
  // Waits for the pods' grace periods, unless StopPods has been called.
  void StopPodsOnce();
  // Ends the calls of StopPods that other threads are in.
  void EndStopWait() {
    if (stop_wait_.begun()) stop_wait_.Cancel();
  }
  // Ends the agents; with `remove_pods` or after StopPods, removes everything they made in the
  // kernel. Blocks. Idempotent.
  absl::Status Stop(bool remove_pods);

  client::NodeApi* Find(absl::string_view node_name) override;
  std::vector<std::string> names() const;
  runtime::ImageStore* images() { return images_.get(); }
  runtime::ImagePuller* puller() { return puller_.get(); }
  Executor* loop() { return loop_.get(); }

  // Where pods find the API, a bound socket for each node's; empty if they are not to.
  absl::StatusOr<std::vector<UniqueFd>> BindApi();
  // On a worker instead: sends that traffic to an API server on another machine.
  void RouteApi(const std::string& ip, uint16_t port);
  // On a worker: cuts the node agent off from the API until MoveWorker. Its pods keep running.
  void SuspendWorker();
  // On a worker: moves the network to `address`, and replaces the node agent with one that has that
  // address and these further annotations. The new agent adopts the running pods. Blocks.
  absl::Status MoveWorker(const std::string& address, int kubelet_port,
                          const std::map<std::string, std::string>& annotations);

  // Faults, of nodes with simulated pods. kNotFound: no such node; kFailedPrecondition: it is dead,
  // or alive already.
  // The plug is pulled: the node and all that ran on it is gone, and tells nobody.
  absl::Status Kill(const std::string& name);
  // It comes back, and begins anew what is bound to it.
  absl::Status Restart(const std::string& name);
  // Nothing gets from it to the API server and back while it is cut.
  absl::Status Cut(const std::string& name, bool cut);
  absl::Status SetFull(const std::string& name, bool full);
  absl::Status SetPressure(const std::string& name, const std::string& condition, bool holds);
  // Ends a running container; `container` empty: the pod's first.
  absl::Status Crash(const std::string& name, const std::string& pod_uid,
                     const std::string& container, int exit_code);

  // On the loop. Whether nothing is left to do, on those that live and are reachable.
  bool Settled() const;
  // What each of them is at, for people.
  struct View {
    std::string name;
    bool alive = true;
    bool reachable = true;
    bool settled = true;
    std::vector<std::string> running;  // Containers, as "pod/container".
  };
  std::vector<View> Inspect() const;
  // Live and reachable ones, with the timer of their next heartbeat.
  std::map<std::string, Executor::TimerId> Heartbeats() const;
  void SkipHeartbeats(absl::Duration time);

  // What simulated nodes are at, for Resume to go on from.
  struct State {
    bool alive = true;
    bool cut = false;
    node::NodeMemory memory;
    runtime::FakeRuntime::Saved pods;
    network::SimulatedNetwork::Leases addresses;
  };
  // Ends all agents without a word. Resume starts others, where those, or what is given, left off.
  // Block.
  std::vector<State> Pause();
  void Resume(const std::vector<State>& states);

 private:
  void AwaitPodLists();

  struct One {
    std::string name;
    int kubelet_port = 0;
    std::unique_ptr<GatedClient> client;
    std::unique_ptr<runtime::FakeRuntime> fake_runtime;
    std::vector<std::unique_ptr<HostedRuntime>> custom_runtimes;
    // Of simulated pods: on its disk, so to say, for it outlives the node's being killed.
    std::unique_ptr<network::SimulatedNetwork> simulated_network;
    std::unique_ptr<node::Node> node;  // Null: killed.
  };

  LocalNodes();
  absl::Status Add(int index);
  absl::Status OpenMachine();
  void HaltAll();
  node::NodeOptions Describe(int index) const;
  void StartNode(One* one, node::NodeOptions options);
  absl::StatusOr<One*> Named(const std::string& name);
  // The same, if it lives.
  absl::StatusOr<One*> Living(const std::string& name);

  LocalNodesOptions options_;
  node::DeviceConfig devices_;  // The first node offers them all.
  std::vector<node::EvictionThreshold> eviction_thresholds_;
  client::Client* client_ = nullptr;
  Loops* loops_ = nullptr;
  std::shared_ptr<LogSink> sink_;
  Metrics* metrics_ = nullptr;
  std::unique_ptr<runtime::ImageStore> images_;
  std::shared_ptr<runtime::ImagePuller> puller_;
  // What was killed or paused, kept until nothing can answer to it any more; loops first.
  std::vector<std::unique_ptr<Loop>> old_loops_;
  std::vector<One> old_nodes_;
  std::unique_ptr<Loop> loop_;  // One for all of them: what blocks is on the pool.
  mutable Mutex mutex_;         // Of `node` in each: others ask for them.
  std::vector<One> nodes_;
  std::unique_ptr<worker::Machine> machine_;              // Null: the pods are simulated.
  node::NodeOptions worker_options_;                      // On a worker: those of its node agent.
  std::unique_ptr<network::AddressWatch> address_watch_;  // On a server that has an address.
  StopWait stop_wait_;
  bool stopped_ = false;
};

}  // namespace skiff::worker
