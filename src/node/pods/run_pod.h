// The kubelet's rules for the pods of `run` (client/run_protocol.h): the limit on running time, and
// the failures that end such a pod where another pod would wait. Pure.
#pragma once

#include <optional>

#include "node/pods/pod_plan.h"

namespace skiff::node {

// Returns the pod's `run_timeout`, which may be infinite.
absl::Duration RunTimeLimit(const corev1::Pod& pod);

// Returns when the running container reaches its limit; the infinite future if none does.
absl::Time RunDeadline(const corev1::Pod& pod, const std::optional<runtime::PodState>& state);

// Returns why the pod must stop and fail, if it must.
std::optional<Refusal> RunFailure(const corev1::Pod& pod,
                                  const std::optional<runtime::PodState>& state,
                                  const PodMemory& memory, absl::Time now);

// Returns why a pod whose containers have ended fails, whatever their exit codes: one of them was
// stopped before its work was done. Also for pods that are not of `run`.
std::optional<Refusal> InterruptionOf(const corev1::Pod& pod,
                                      const std::optional<runtime::PodState>& state);

// Returns whether the shim stopped the pod's work at a deadline, so that none of it starts again.
bool StoppedAtDeadline(const corev1::Pod& pod, const std::optional<runtime::PodState>& state);

// Returns whether a registry has answered that the image is absent, forbidden or unusable here.
bool IsPermanentPullError(const absl::Status& error);

}  // namespace skiff::node
