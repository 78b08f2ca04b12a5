// Finds the real cause of a failed Job in the status of its last pod. It reads only standard
// fields, so it also serves for Jobs of other Kubernetes clusters.
//
// Threads: any; pure.
#pragma once

#include "api/types.h"
#include "client/job_failure.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

using client::kImageErrorAnnotation;

// Sets `result->cause` from `result->reason` and `last_pod`, the newest pod that did not succeed,
// or null. For a Job of `run` it also replaces a message that only speaks of the back-off limit.
void ExplainJobFailure(const batchv1::Job& job, const corev1::Pod* last_pod, JobResult* result);

}  // namespace skiff::sdk
