// The waits for Jobs as operations. Every call that waits for a Job runs one of them.
//
// Threads: as Operation.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sdk/jobs/job_report.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

struct JobWaitOptions {
  absl::Duration timeout = absl::InfiniteDuration();  // For all of the Jobs.
  bool advance_clock = false;                         // Lets virtual time pass, 30 days at most.
  bool cancel = false;                                // Cancels the Jobs that have not ended.
  bool read_files = false;
  bool read_log = false;         // Reads the files as well.
  bool explain = true;           // Adds the causes to a timeout, which takes more requests.
  bool skip_unfinished = false;  // At the timeout the operation is done, and does not fail.
};

// The items are the reports of the Jobs, as they end. A name that is given twice counts once.
// kNotFound: a Job does not exist, or was deleted before it ended. kDeadlineExceeded.
std::unique_ptr<Operation<JobReport>> WaitForJobs(ClusterAccess* cluster,
                                                  const std::string& name_space,
                                                  const std::vector<std::string>& names,
                                                  const JobWaitOptions& options);

// The same for a Job that the first step creates, as Cluster::StartJob does. It has a report even
// if the Job is deleted as soon as it ends.
std::unique_ptr<Operation<JobReport>> StartAndWaitForJob(ClusterAccess* cluster,
                                                         std::string manifest,
                                                         const std::string& name_space,
                                                         const JobWaitOptions& options);

// Blocks until one Job has ended.
absl::StatusOr<JobReport> AwaitJob(Cluster* cluster, const ObjectRef& job,
                                   const JobWaitOptions& options);

}  // namespace skiff::sdk
