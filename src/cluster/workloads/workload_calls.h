// The calls of Cluster that spare a program manifests and HTTP: patch, scale, exec and Jobs.
//
// Threads: as Cluster.
#pragma once

#include "absl/functional/function_ref.h"
#include "client/node_api.h"
#include "cluster/objects/objects.h"
#include "cluster/objects/open_streams.h"
#include "skiff/cluster.h"

namespace skiff {
class Queue;
}

namespace skiff::cluster {

class WorkloadCalls : public Cluster {
 public:
  absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                    PatchType type) override;
  absl::Status Scale(const ObjectRef& object, int32_t replicas) override;
  absl::StatusOr<ExecResult> Exec(const ExecQuery& query, absl::Duration timeout) override;
  absl::StatusOr<std::unique_ptr<Subscription>> StartExec(
      const ExecQuery& query, std::function<void(bool, std::string)> on_output,
      std::function<void(absl::StatusOr<int>)> on_end) override;
  absl::StatusOr<Job> Run(const RunOptions& options) override;
  absl::StatusOr<std::string> StartJob(const std::string& manifest,
                                       const std::string& name_space) override;
  absl::StatusOr<JobResult> FinishJob(const ObjectRef& job, absl::Duration timeout) override;

 protected:
  struct OpenParts {
    const ClusterOptions& options;
    Objects& objects;
    client::Client* api;
    client::NodeDirectory* nodes;
    Executor* loop;  // For responses and callbacks.
    OpenStreams& streams;
  };
  // Calls `call` unless the cluster is closed; the parts stay until it returns.
  virtual absl::Status WithParts(absl::FunctionRef<absl::Status(const OpenParts&)> call) = 0;

  // Adds to the timeout of a wait what keeps the object's pods from making progress. A wait without
  // time only asks whether something is so, and gets no explanation.
  absl::Status Explained(absl::Status status, const ObjectRef& object, absl::Duration timeout);

 private:
  friend class skiff::Queue;

  absl::Status WithCauses(absl::Status status, const ObjectRef& object, bool clock_was_still);
  absl::StatusOr<JobResult> AdvanceUntilJobEnds(const ObjectRef& job, absl::Duration timeout);
  absl::StatusOr<JobResult> ResultOfDeletedJob(const std::string& json);
};

}  // namespace skiff::cluster
