#include "sdk/jobs/job_result.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/run_protocol.h"
#include "sdk/jobs/job_cause.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {

absl::Status DeletedBeforeItEnded(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("jobs.batch \"", name, "\" was deleted before it ended"));
}

absl::StatusOr<JobResult> ResultOfLastState(Objects& objects, const api::ObjectPtr& job) {
  const batchv1::JobCondition* end = EndConditionOf(job->As<batchv1::Job>());
  if (end == nullptr) return DeletedBeforeItEnded(job->meta().name());
  JobResult result;
  result.succeeded = end->type() == "Complete";
  result.reason = end->reason();
  result.message = end->message();
  if (!result.succeeded && job->meta().annotations().count(kCancelledAnnotation) != 0) {
    result.reason = "Cancelled";
    result.message = "the Job was cancelled";
  }
  if (result.reason == "DeadlineExceeded") {
    const std::string warning = LastWarningAboutPodsOf(objects, job->meta());
    if (!warning.empty()) result.message += "; the last warning about its pods was " + warning;
  }
  SKIFF_ASSIGN_OR_RETURN(std::vector<api::ObjectPtr> pods, PodsOfWorkload(objects, job));
  if (client::IsRunPod(job->As<batchv1::Job>().spec().template_().metadata())) {
    // The attempt that succeeded is the last, even if a reboot has set the clock back.
    std::stable_partition(pods.begin(), pods.end(), [](const api::ObjectPtr& pod) {
      return pod->As<corev1::Pod>().status().phase() != "Succeeded";
    });
  }
  const corev1::Pod* last_failed = nullptr;
  for (const api::ObjectPtr& pod : pods) {
    const corev1::PodStatus& state = pod->As<corev1::Pod>().status();
    if (state.phase() != "Succeeded") last_failed = &pod->As<corev1::Pod>();
    for (const auto* statuses : {&state.init_container_statuses(), &state.container_statuses()}) {
      for (const corev1::ContainerStatus& status : *statuses) {
        const auto& ended = status.state().has_terminated() ? status.state().terminated()
                                                            : status.last_state().terminated();
        if (!status.state().has_terminated() && !status.last_state().has_terminated()) continue;
        result.containers.push_back({pod->meta().name(), status.name(), ended.exit_code(),
                                     ended.reason(), ended.message()});
      }
    }
  }
  ExplainJobFailure(job->As<batchv1::Job>(), last_failed, &result);
  return result;
}

}  // namespace skiff::sdk
