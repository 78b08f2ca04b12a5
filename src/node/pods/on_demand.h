// The kubelet's part of pods on demand (api/on_demand.h): when their containers start, the signals
// that are requested, and the condition that reports both.
//
// Threads: SendRequestedSignal runs on the node's event loop; the rest is pure.
#pragma once

#include <optional>
#include <string>

#include "node/pods/pod_plan.h"
#include "node/pods/pod_status.h"

namespace skiff::node {

struct NodeContext;
struct PodRecord;

// Returns `step`, or for a start that must wait, nothing or the step that has to precede it.
std::optional<PodPlan> GateStart(const corev1::Pod& pod,
                                 const std::optional<runtime::PodState>& state,
                                 const PodMemory& memory, std::optional<PodPlan> step);

// Returns the container to start. A files container gets the mounts of the first container.
ContainerPtr SpecToStart(const corev1::Pod& pod, const std::string& name);

// Makes a failed start the end of its run, so that the requester gets an answer.
void EndFailedRun(StartFailure* failure);

// Sets api::kProcessCondition, if the pod is on demand.
void ReportProcess(const corev1::Pod& pod, const StatusInputs& inputs, corev1::PodStatus* status);

// Returns whether it has begun an action that sends a signal.
bool SendRequestedSignal(const NodeContext& node, const std::string& uid, PodRecord& pod);

}  // namespace skiff::node
