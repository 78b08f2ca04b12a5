// Corrects the pod CIDR of a Node that this machine's node has not created. Such a Node comes from
// a restored snapshot, or from an earlier run with simulated pods.
//
// Threads: any but the loop's. Blocks.
#pragma once

#include <optional>
#include <string>

#include "base/ipv4.h"
#include "client/client.h"

namespace skiff::worker {

// Does nothing once the node has recorded its subnet in `state_dir`, or if the API does not answer.
// `legacy_subnet` is the subnet that version 0.1 used for this node whatever the Node said; if that
// version has left its leases, the Node gets it, so that running pods keep their addresses.
// Otherwise a pod CIDR that is in use on this machine is given up for a new lease. The field is
// immutable, so the Node is deleted and created again, with all else unchanged.
absl::Status CorrectInheritedPodCidr(const std::string& node_name, const std::string& state_dir,
                                     std::optional<Subnet> legacy_subnet, client::Client* client,
                                     Executor* loop);

}  // namespace skiff::worker
