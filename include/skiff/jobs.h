// Runs a command as a Job without a manifest, and follows it by a handle.
//
//   auto job = cluster->Run({.image = "busybox", .command = {"echo", "hello"}});
//   auto done = job->Result(absl::Minutes(1));  // done->succeeded, done->output
#pragma once

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/cluster.h"

namespace skiff {

struct JobOutput : JobResult {
  std::string output;  // The log of the last container; empty if it has none.
};

// A handle to a Job. It holds only the name, so it may be copied, and any thread may use it while
// the cluster exists. Every call returns kNotFound if there is no such Job.
class SKIFF_EXPORT Job {
 public:
  Job(Cluster* cluster, std::string name, std::string name_space = "default")
      : cluster_(cluster), ref_{"jobs.batch", std::move(name_space), std::move(name)} {}

  const std::string& name() const { return ref_.name; }

  // Waits for the Job to end, as Cluster::FinishJob does.
  absl::StatusOr<JobResult> Wait(absl::Duration timeout) const {
    return cluster_->FinishJob(ref_, timeout);
  }
  // As Wait, and also reads the log.
  absl::StatusOr<JobOutput> Result(absl::Duration timeout) const;
  // Stops the Job's pods and waits until they have ended. The result has the reason "Cancelled",
  // unless the Job had already ended.
  absl::StatusOr<JobResult> Cancel(absl::Duration timeout) const;
  // The log so far of the newest pod that has started; empty if there is none.
  absl::StatusOr<std::string> Logs(const std::string& container = "") const;

 private:
  Cluster* cluster_;
  ObjectRef ref_;
};

}  // namespace skiff
