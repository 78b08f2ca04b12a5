// The kubelet's part of pods on demand (api/on_demand.h): when their containers start, the signals
// that are requested, and the condition that reports both.
//
// Threads: functions with a NodeContext run on the node's event loop; the rest is pure.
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

// Takes the place of an eviction, which would make the kept files unreachable without freeing them:
// kills the containers, and leaves the pod. Does nothing while the pod is busy.
void KillForPressure(const NodeContext& node, const std::string& uid, PodRecord& pod,
                     const std::string& message);

// Returns whether it has begun an action that sends a signal.
bool SendRequestedSignal(const NodeContext& node, const std::string& uid, PodRecord& pod);

}  // namespace skiff::node
