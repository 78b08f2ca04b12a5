// Ends the connections of a pod that its rules, which the table has already, do not allow.
//
// Threads: the socket's. It blocks on the kernel, which lists all of the node's connections.
#pragma once

#include "absl/status/status.h"
#include "network/egress/filtered_pod.h"
#include "network/node_namespace.h"

namespace skiff::network::egress {

// Leaves the relay's connections to the relay. `netfilter` is a socket in the node's namespace.
absl::Status ResetForbiddenFlows(const NodeNamespace& node, NetlinkSocket* netfilter,
                                 const FilteredPod& pod, const PublicAddresses& addresses);

}  // namespace skiff::network::egress
