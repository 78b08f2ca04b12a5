// Explains a clash of ports between pods on the host's network. The scheduler keeps such pods apart
// by node, but the nodes of one process share the machine's network namespace.
//
// Threads: the event loop that those nodes share.
#pragma once

#include "node/pods/node_context.h"

namespace skiff::node {

// Call for a pod that is new to the node. If it declares a port that a pod of another node of this
// machine declares too, both get a Warning event. Both still start.
void ReportHostNetworkClashes(const NodeContext& node, const PodRecordPtr& pod);

}  // namespace skiff::node
