// Registers the Node object, keeps its status current, and renews its heartbeat Lease.
//
// Threads: the node's event loop; DescribeMachine from any.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "node/eviction/evictor.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class DevicePlugins;

// Fills in the labels, capacity, addresses and conditions of a healthy node.
void DescribeMachine(const NodeOptions& options, absl::Time now, corev1::Node* node);

class NodeStatusWriter {
 public:
  // `on_heartbeat` runs with each renewal of the Lease, so that an idle node wakes up only once.
  NodeStatusWriter(const NodeContext& node, const Evictor& evictor, const DevicePlugins& plugins,
                   std::function<void()> on_heartbeat)
      : node_(node), evictor_(evictor), plugins_(plugins), on_heartbeat_(std::move(on_heartbeat)) {}
  ~NodeStatusWriter() { Stop(); }

  // The handler of the informer of the Node.
  void OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void Stop();

  // As DescribeMachine, with the conditions that hold now.
  void Describe(corev1::Node* node) const;
  void ReportAgain();
  bool Settled() const { return reports_ == 0; }

  // For the test harness; Node describes these.
  Executor::TimerId heartbeat() const { return lease_timer_; }
  void SkipHeartbeats(absl::Duration time) { lease_due_ += time; }
  void SetPressure(const std::string& condition, bool holds);
  void SetFull(bool full);
  void Save(NodeMemory* memory) const;
  void Resume(const NodeMemory& memory);

 private:
  void Register();
  void ReportNode(const api::ObjectPtr& current);
  void RenewLease();
  void RenewLeaseAfter(absl::Duration time);

  const NodeContext& node_;
  const Evictor& evictor_;
  const DevicePlugins& plugins_;
  const std::function<void()> on_heartbeat_;
  Executor::TimerId lease_timer_ = 0;
  absl::Duration lease_due_;         // By the loop's monotonic clock.
  std::set<std::string> pressures_;  // Injected conditions.
  bool full_ = false;                // An injected fault: nothing is allocatable.
  bool found_ = false;               // The informer has had the Node.
  int reports_ = 0;                  // Writes of the Node that are in flight.
};

}  // namespace skiff::node
