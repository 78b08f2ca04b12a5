// A hostPath volume without a type is created if it is missing, which hides a misspelt path. The
// pods of `run` and sandboxes have no other way to name a path of the node, so it is reported.
//
// Threads: any; blocks on the disk.
#pragma once

#include "absl/status/status.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// kInvalidArgument: such a path is missing, and the pod has kExistingHostPathsAnnotation. A pod of
// `run` gets a warning event instead.
absl::Status CheckHostPathsExist(const corev1::Pod& pod, const PodPlaces& places);

}  // namespace skiff::node
