// skiff::Job of include/skiff/jobs.h.
#include "base/status.h"
#include "sdk/egress/egress_calls.h"
#include "sdk/jobs/job_wait.h"
#include "skiff/jobs.h"

namespace skiff {

absl::StatusOr<JobOutput> Job::Result(absl::Duration timeout) const {
  return sdk::AwaitJob(cluster_, ref_,
                       {.timeout = timeout, .advance_clock = true, .read_log = true});
}

absl::StatusOr<JobResult> Job::Cancel(absl::Duration timeout) const {
  return sdk::AwaitJob(cluster_, ref_, {.timeout = timeout, .advance_clock = true, .cancel = true});
}

absl::StatusOr<std::string> Job::Logs(const std::string& container) const {
  return sdk::ReadLogSoFar(cluster_, ref_, container, 0);
}

absl::StatusOr<Refusals> Job::ListRefusals() const {
  SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const cluster, sdk::ClusterAccess::Of(cluster_));
  return sdk::ListJobRefusals(cluster, ref_);
}

}  // namespace skiff
