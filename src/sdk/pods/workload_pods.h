// Finds the pods of a workload, and says what keeps them from making progress.
//
// Threads: as Objects.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "sdk/objects/objects.h"

namespace skiff::sdk {

inline ObjectRef RefOfPod(const metav1::ObjectMeta& pod) {
  return {"pods", pod.namespace_(), pod.name()};
}

inline constexpr char kRunSecondsAnnotation[] = "fake.skiff.dev/run-seconds";

// Returns the label selector of a workload or a Service; empty if it has none.
std::string PodSelectorOf(const api::Object& owner);

// Whether the container runs or has run, or the pod has ended. An empty name is the default one.
bool ContainerHasStarted(const corev1::Pod& pod, const std::string& container);

// Returns the condition Complete or Failed of a Job that has ended, and null otherwise.
const batchv1::JobCondition* EndConditionOf(const batchv1::Job& job);

// Returns the pods that a workload selects, oldest first; a pod stands for itself.
// kInvalidArgument: it has no pod selector.
absl::StatusOr<std::vector<api::ObjectPtr>> PodsOfWorkload(Objects& objects,
                                                           const api::ObjectPtr& owner);

// `target` is a pod's name, or KIND/NAME for the newest pod of a workload in which `container` has
// started, or else its newest. An empty `container` is the default one. kNotFound: it has no pod,
// or that pod has no such container. kInvalidArgument: it has no pod selector.
absl::StatusOr<api::ObjectPtr> FindTargetPod(Objects& objects, const std::string& name_space,
                                             const std::string& target,
                                             const std::string& container);

// The container that kubectl would choose.
std::string DefaultContainerOf(const corev1::Pod& pod);

// Returns `wanted`, or the default container if that is empty. kNotFound: the pod lacks it.
absl::StatusOr<std::string> ChooseContainer(const corev1::Pod& pod, const std::string& wanted);

// Returns "REASON: MESSAGE" of the latest Warning event about the pods that are named after a Job,
// which need not exist any more; empty if there is none.
std::string LastWarningAboutPodsOf(Objects& objects, const metav1::ObjectMeta& job);

// As ClusterAccess::QueueReport.
using QueueReader = absl::FunctionRef<absl::StatusOr<api::JsonValue>(
    const std::string& name_space, const std::string& queue, const std::string& job)>;

// Returns why a pod, or the pods of a workload, are not done; empty if nothing is known.
// `simulated` tells whether pods without a runtime class are.
std::string ExplainPods(Objects& objects, const ObjectRef& subject, bool simulated,
                        QueueReader read_queue);

}  // namespace skiff::sdk
