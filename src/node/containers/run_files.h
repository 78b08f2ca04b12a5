// Moves the files of a pod of `run` between its Secrets (client/run_protocol.h) and the runtime.
//
// The outputs are stored before the pod's status says that the container has ended, so a client
// that sees the Job finished finds them. A kubelet that restarts in between stores them again.
#pragma once

#include <string>
#include <vector>

#include "node/pods/node_context.h"

namespace skiff::node {

// Returns `references` and those of the pod's inputs. Pure.
std::vector<std::string> WithRunInputs(const corev1::Pod& pod, std::vector<std::string> references);

// Writes the inputs into the pod's volumes directory, and sets `spec->files`. Blocks.
// kFailedPrecondition: the container can never start.
absl::Status StageRunFiles(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references, runtime::ContainerSpec* spec);

// Returns whether the container has ended and its outputs are not stored yet.
bool AwaitsRunOutputs(const PodRecord& pod);

// Returns whether the status of such a pod must first show that the container started. Otherwise
// the pod runs again if the node loses its records, and since stored outputs are immutable, those
// of the first run would pass for those of the second.
bool MustReportRunStart(const PodRecord& pod);

// Stores the outputs, and then syncs the pod, which is busy meanwhile. Call on the node's loop.
void StoreRunOutputs(const NodeContext& node, const std::string& uid);

}  // namespace skiff::node
