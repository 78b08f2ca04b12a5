// Containers that get other resources while they run (the path "resize" of a pod): what they have,
// what they are to have, and whether the node has as much. Pure, but for the record on disk.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "api/pod_resources.h"
#include "node/pods/pod_plan.h"

namespace skiff::node {

// What the container was last given, or is to begin with, or what was reported of it; null if
// nothing is known yet.
const corev1::ResourceRequirements* ResourcesNow(const corev1::Pod& pod, const PodMemory& memory,
                                                 const std::string& container);

// Whether it is to have more or less cpu or memory than it has.
bool IsToBeResized(const corev1::Pod& pod, const PodMemory& memory,
                   const corev1::Container& container);
bool IsToBeResized(const corev1::Pod& pod, const PodMemory& memory);  // Any of them.
// Any that runs: others begin with what they are to have.
bool IsBeingResized(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                    const PodMemory& memory);

// Whether its resizePolicy asks for a restart for what is to change.
bool IsRestartedForResize(const corev1::Pod& pod, const PodMemory& memory,
                          const corev1::Container& container);

// The pod's specification with what its containers may take: what they have, where they do not get
// what they are to have.
corev1::PodSpec AllocatedSpec(const corev1::Pod& pod, const PodMemory& memory);

// Why the pod does not get what it asks for; nothing if it does. `others`: what all other pods of
// the node may take. `most`: what the node has.
std::optional<ResizeDelay> JudgeResize(const corev1::Pod& pod, const api::ResourceAmounts& others,
                                       const api::ResourceAmounts& most);

// For a node that finds the pod after this one was killed: what its containers are to begin with,
// and which of them were ended only to run again. Beside the pod's volumes, and gone with them;
// without a `volumes_dir` (simulated pods) nothing is kept. What cannot be read is not there.
absl::Status KeepResizeRecord(const std::string& volumes_dir, const ResizeMemory& resize);
ResizeMemory ReadResizeRecord(const std::string& volumes_dir);

// What events about it say after "Pod resize started: ": what the containers are to have, as JSON.
std::string DescribeResize(const corev1::Pod& pod, const std::string& error);

}  // namespace skiff::node
