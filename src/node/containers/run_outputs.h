// Stores the outputs and the log of a pod of `run` (run_results.h).
//
// They are stored before the pod's status says that the container has ended, so a client that sees
// the Job finished finds them. A kubelet that restarts in between stores them again.
//
// Threads: the node's event loop.
#pragma once

#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

// Returns whether the container has ended and its outputs are not stored yet.
bool AwaitsRunOutputs(const PodRecord& pod);

// Returns whether the status of such a pod must first show that the container started. Otherwise
// the pod runs again if the node loses its records, and since stored outputs are immutable, those
// of the first run would pass for those of the second. A log has the time of its run to tell it by.
bool MustReportRunStart(const PodRecord& pod);

// Stores the outputs, and then syncs the pod, which is busy meanwhile.
void StoreRunOutputs(const NodeContext& node, const std::string& uid);

}  // namespace skiff::node
