// Runs a command as a Job without a manifest, and follows it by a handle.
//
//   auto job = cluster->Run({.image = "busybox", .command = {"echo", "hello"}});
//   auto done = job->Result(absl::Minutes(1));  // done->succeeded, done->output
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/cluster.h"

namespace skiff {

struct JobOutput : JobResult {
  std::string output;  // The log of the last container; empty if it has none.
  std::string out;     // The part of it that went to standard output,
  std::string err;     // and to standard error. On another Kubernetes, `out` has both.
  // By path: the content of the output files, up to 32 MiB and 10,000 files, and why the other
  // outputs were not returned. Job::SaveOutputs and Job::Open have no such limit.
  std::map<std::string, std::string> files;
  std::map<std::string, std::string> file_errors;
  // Empty if `output`, `out` and `err` are whole; otherwise what they lack, and why.
  std::string log_error;
};

// A handle to a Job. It holds only the name, so it may be copied, and any thread may use it while
// the cluster exists. Every call returns kNotFound if there is no such Job.
class SKIFF_EXPORT Job {
 public:
  Job(Cluster* cluster, std::string name, std::string name_space = "default")
      : cluster_(cluster), ref_{"jobs.batch", std::move(name_space), std::move(name)} {}

  const std::string& name() const { return ref_.name; }
  const ObjectRef& ref() const { return ref_; }

  // Waits for the Job to end, as Cluster::FinishJob does.
  absl::StatusOr<JobResult> Wait(absl::Duration timeout) const {
    return cluster_->FinishJob(ref_, timeout);
  }
  // As Wait, and also reads the log and the output files.
  absl::StatusOr<JobOutput> Result(absl::Duration timeout) const;
  // Stops the Job's pods and waits until they have ended. The result has the reason "Cancelled",
  // unless the Job had already ended.
  absl::StatusOr<JobResult> Cancel(absl::Duration timeout) const;
  // The log so far of the newest pod that has started; empty if there is none.
  absl::StatusOr<std::string> Logs(const std::string& container = "") const;
  // What the egress rules have refused the Job's pods so far, also after their end. It needs the
  // right to update pods. kDeadlineExceeded: a pod's node has not answered in 30 seconds.
  absl::StatusOr<Refusals> ListRefusals() const;

  // Names a file or directory among this Job's outputs, as an input of another Job.
  Input Output(std::string path) const {
    return {Input::Kind::kJobOutput, std::move(path), nullptr, ref_.name, ref_.name_space};
  }
  // Copies the outputs of the last attempt into `directory`, which is created; an absolute path
  // goes below it too. Each file appears whole or not at all, and replaces an existing one.
  // kFailedPrecondition: the Job has not ended. kResourceExhausted: the caller's disk is full.
  // kDataLoss: a checksum is wrong.
  absl::StatusOr<SavedOutputs> SaveOutputs(const std::string& directory,
                                           const ProgressCallback& progress = {}) const;
  // Opens one output file, by its key in JobOutput::files. kNotFound: there is no such output, and
  // why. kInvalidArgument: it is a directory or a link. kFailedPrecondition: the Job has not ended.
  absl::StatusOr<std::unique_ptr<FileReader>> Open(const std::string& path) const;
  // Deletes the Job with its pods, log and files, and does not wait for running pods to stop.
  absl::Status Delete() const { return cluster_->Delete(ref_); }

 private:
  Cluster* cluster_;
  ObjectRef ref_;
};

struct MapOptions {
  size_t max_in_flight = 8;  // Counts an item from Submit until Next has returned its result.
  bool ordered = true;       // False: the results come as the Jobs end.
};

struct MapResult {
  size_t index = 0;               // Counts the submitted items from 0.
  absl::StatusOr<JobOutput> job;  // An error if the item has no Job, or its result is unreadable.
  // Empty if the Job succeeded and `job->out` is whole; otherwise what failed or is missing.
  std::string error;
};

// Runs many items as Jobs, a bounded number at a time. A Job is deleted once its result has been
// read, and destroying the map deletes the others. One thread at a time may use it, and the
// cluster must outlive it.
class SKIFF_EXPORT JobMap {
 public:
  // Sends no request. kInvalidArgument: `max_in_flight` is 0.
  static absl::StatusOr<std::unique_ptr<JobMap>> Open(Cluster* cluster,
                                                      const MapOptions& options = {});
  virtual ~JobMap() = default;

  virtual bool has_room() const = 0;
  // Creates the item's Job, with the label skiff.dev/map and by default a `ttl` of one day. An
  // error of the item becomes its result. If the call itself fails, the item does not count.
  // kFailedPrecondition: there is no room. kPermissionDenied: the user may not watch Jobs.
  virtual absl::Status Submit(const RunOptions& item) = 0;
  // Waits for the next result, and advances a virtual clock. Returns nothing if no item is in
  // flight. kDeadlineExceeded: the Jobs continue, and the call may be repeated.
  virtual absl::StatusOr<std::optional<MapResult>> Next(
      absl::Duration timeout = absl::InfiniteDuration()) = 0;
};

// Runs a Job for each item that `next` returns, until it returns nothing. At most `max_in_flight`
// Jobs exist at a time. `on_result` gets each result, or the error of that item, in the order of
// the items; the Job is deleted before. Blocks, and calls both functions on the caller's thread.
// Unlike JobMap, it adds no label or TTL, and goes on after any error.
inline void MapJobs(Cluster* cluster, const std::function<std::optional<RunOptions>()>& next,
                    const std::function<void(absl::StatusOr<JobOutput>)>& on_result,
                    size_t max_in_flight = 8) {
  std::deque<absl::StatusOr<Job>> jobs;
  for (bool more = true; more || !jobs.empty();) {
    if (more && (jobs.empty() || jobs.size() < max_in_flight)) {
      const std::optional<RunOptions> item = next();
      more = item.has_value();
      if (more) jobs.push_back(cluster->Run(*item));
      continue;
    }
    const absl::StatusOr<Job> job = std::move(jobs.front());
    jobs.pop_front();
    if (!job.ok()) {
      on_result(job.status());
      continue;
    }
    absl::StatusOr<JobOutput> result = job->Result(absl::InfiniteDuration());
    cluster->Delete(job->ref()).IgnoreError();  // The result matters more than the cleanup.
    on_result(std::move(result));
  }
}

}  // namespace skiff
