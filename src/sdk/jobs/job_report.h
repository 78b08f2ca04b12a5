// Everything that is read about a Job that has ended: its result, its files and its log.
//
// Threads: as Cluster.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "sdk/jobs/job_outputs.h"
#include "sdk/waits/cluster_access.h"
#include "skiff/jobs.h"

namespace skiff::sdk {

struct JobReport : JobOutput {
  std::string name;
  // The cluster does not keep stdout and stderr apart. Both are in `out`, and `err` is empty.
  bool streams_merged = false;
};

// Completes a report that has its result. The arguments outlive the reader.
class ReportReader {
 public:
  ReportReader(ClusterAccess* cluster, ObjectRef job, JobReport* report)
      : cluster_(cluster), job_(std::move(job)), report_(report) {}

  // Fills `files`, `file_errors` and `streams_merged`.
  absl::Status ReadFiles();
  // Fills the log, after ReadFiles. A log that is gone or incomplete sets `log_error`.
  // kUnavailable: the node that has it cannot be reached.
  absl::Status ReadLog();

 private:
  ClusterAccess* const cluster_;
  const ObjectRef job_;
  JobReport* const report_;
  std::unique_ptr<StoredResults> stored_;  // Null if the Job is gone, or the cluster is not Skiff.
};

// Job::Logs, from a byte offset.
absl::StatusOr<std::string> ReadLogSoFar(Cluster* cluster, const ObjectRef& job,
                                         const std::string& container, int64_t offset_bytes);

}  // namespace skiff::sdk
