// Reports a node's CSI state to the API: the CSINode object, the drivers' topology labels and node
// IDs on the Node, and status.volumesInUse, which keeps a mounted volume from being detached.
// A node that has never had a driver writes nothing.
//
// Threads: the node's event loop.
#pragma once

#include <set>
#include <string>

#include "node/csi/csi_drivers.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class CsiNodeWriter {
 public:
  CsiNodeWriter(const NodeContext& node, const CsiDriverMap& drivers)
      : node_(node), drivers_(drivers) {}

  // Call when the Node object has changed.
  void Sync();
  void OnDriversChanged();
  void SetVolumesInUse(std::set<std::string> names);

 private:
  api::MessagePtr WithDrivers(const corev1::Node& node) const;
  void WriteCsiNode(const api::ObjectPtr& node, const absl::StatusOr<api::ObjectPtr>& found);
  // `then` runs after a success.
  void Commit(client::Write write, std::function<void()> then = nullptr);
  void RetryLater(const absl::Status& why);

  const NodeContext& node_;
  const CsiDriverMap& drivers_;
  std::set<std::string> in_use_;
  int64_t generation_ = 0;  // Counts the changes of `drivers_`.
  // The generation and the Node's UID for which the CSINode was last written.
  std::pair<int64_t, std::string> written_;
  bool busy_ = false;  // A request is in flight, or a retry is due.
};

}  // namespace skiff::node
