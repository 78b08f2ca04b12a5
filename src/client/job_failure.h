// Finds the real cause of a failed Job in its annotations and the status of its last pod. Clients
// report it, and the pipeline controller passes it on to the Jobs that wait for this one.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "api/types.h"

namespace skiff::client {

// Marks a Job that was cancelled through its handle.
inline constexpr char kCancelledAnnotation[] = "skiff.dev/cancelled";
// A client sets this when it stops a Job on a cluster whose kubelets wait for an image for ever.
inline constexpr char kImageErrorAnnotation[] = "skiff.dev/image-error";
// The pipeline controller sets these on a Job that cannot get the output of another: the cause and
// the message of its result. The Job controller then fails it with kInputJobFailedReason.
inline constexpr char kInputCauseAnnotation[] = "skiff.dev/input-cause";
inline constexpr char kInputFailureAnnotation[] = "skiff.dev/input-failure";

struct FailureCause {
  std::string name;  // As in JobResult::cause.
  std::string message;
};

// `reason` and `message` are those of the Job's end. `last_pod` is the newest pod that did not
// succeed, or null. For a Job of `run`, its cause replaces a message about the back-off limit.
FailureCause CauseOfJobFailure(const batchv1::Job& job, const std::string& reason,
                               const std::string& message, const corev1::Pod* last_pod);

}  // namespace skiff::client
