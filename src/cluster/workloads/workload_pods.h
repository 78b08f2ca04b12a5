// Finds the pods of a workload, and says what keeps them from making progress.
//
// Threads: as Objects.
#pragma once

#include <string>

#include "cluster/objects/objects.h"

namespace skiff::cluster {

inline constexpr char kRunSecondsAnnotation[] = "fake.skiff.dev/run-seconds";

// `target` is a pod's name, or KIND/NAME for the newest pod of a workload that has started, or else
// its newest. kNotFound: it has no pod. kInvalidArgument: it has no pod selector.
absl::StatusOr<api::ObjectPtr> FindTargetPod(Objects& objects, const std::string& name_space,
                                             const std::string& target);

// The container that kubectl would choose.
std::string DefaultContainerOf(const corev1::Pod& pod);

// Returns why a pod, or the pods of a workload, are not done; empty if nothing is known.
// `simulated` tells whether pods without a runtime class are.
std::string ExplainPods(Objects& objects, const ObjectRef& subject, bool simulated);

}  // namespace skiff::cluster
