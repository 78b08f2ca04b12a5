// A new pod's request for the address of the pod that it replaces (api::kKeepAddressAnnotation).
// Programs such as nginx resolve a name once, and would otherwise keep a dead address.
//
// Threads: made on the node's event loop; Submit blocks, and may run on any thread.
#pragma once

#include <set>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class AddressClaim {
 public:
  AddressClaim(const NodeContext& node, const corev1::Pod& pod);

  // Does nothing if the pod has no such annotation or `network` is null.
  absl::Status Submit(network::PodNetwork* network) const;
  // Whether Submit has failed because the earlier pod is still stopping.
  static bool MustWait(const absl::Status& status);

 private:
  std::string uid_;
  std::string key_;
  std::set<std::string> leaving_;
};

}  // namespace skiff::node
