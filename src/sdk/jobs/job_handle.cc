// skiff::Job of include/skiff/jobs.h.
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

}  // namespace skiff
