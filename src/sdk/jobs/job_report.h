// Everything that is read about a Job that has ended: its result, its files and its log.
//
// Threads: as Cluster.
#pragma once

#include <string>

#include "sdk/waits/cluster_access.h"
#include "skiff/jobs.h"

namespace skiff::sdk {

struct JobReport : JobOutput {
  std::string name;
  // The cluster does not keep stdout and stderr apart. Both are in `out`, and `err` is empty.
  bool streams_merged = false;
};

// Fills `files`, `file_errors` and `streams_merged` of a report that has its result.
absl::Status ReadReportFiles(ClusterAccess* cluster, const ObjectRef& job, JobReport* report);

// Fills the log, after ReadReportFiles. A log that is gone or incomplete sets `log_error`.
// kUnavailable: the node that has it cannot be reached.
absl::Status ReadReportLog(ClusterAccess* cluster, const ObjectRef& job, JobReport* report);

// Job::Logs, from a byte offset.
absl::StatusOr<std::string> ReadLogSoFar(Cluster* cluster, const ObjectRef& job,
                                         const std::string& container, int64_t offset_bytes);

}  // namespace skiff::sdk
