// The limits that the kubelet hands to a pod's shim, so that they hold while the kubelet is down.
//
// Threads: the functions that take a NodeContext on the node's loop; the others are pure.
#pragma once

#include <optional>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

// Returns when the shim stops the pod's containers, for its own activeDeadlineSeconds or its Job's.
// `start_time` stands in for status.startTime until that is written.
absl::Time ShimDeadlineOf(const corev1::Pod& pod, std::optional<absl::Time> start_time);

runtime::ShimLimits ShimLimitsOf(const corev1::Pod& pod, const corev1::Container& container,
                                 absl::Time deadline);

// Tells the shim of a changed deadline, and returns true if the pod is now busy with that.
bool UpdateShimDeadline(const NodeContext& node, const std::string& uid, PodRecord& pod);

// Returns the blocking call that sends a container its stop signal. If the shim has limits for the
// pod, the shim sends it, so that the container gets it once and the exit record has the cause.
std::function<absl::Status()> StopSignalCall(const PodRecord& pod, const PodPlan& plan,
                                             bool node_stops);

}  // namespace skiff::node
