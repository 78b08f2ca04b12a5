#include "sdk/jobs/job_cause.h"

#include <utility>

namespace skiff::sdk {

void ExplainJobFailure(const batchv1::Job& job, const corev1::Pod* last_pod, JobResult* result) {
  if (result->succeeded) return;
  client::FailureCause cause =
      client::CauseOfJobFailure(job, result->reason, result->message, last_pod);
  result->cause = std::move(cause.name);
  result->message = std::move(cause.message);
}

}  // namespace skiff::sdk
