// Sends the requests of a RunPlan.
//
// Threads: as Cluster.
#pragma once

#include <string>

#include "sdk/jobs/run_plan.h"
#include "sdk/waits/cluster_access.h"

namespace skiff::sdk {

struct SubmittedJob {
  ObjectRef ref;
  std::string uid;
};

// Returns the reference and the UID in the JSON of a stored Job.
absl::StatusOr<SubmittedJob> IdentifyJob(const std::string& json);

// PlanRun for the kind of cluster that this is, to check the options. It reads no stream, and
// stores nothing.
absl::StatusOr<RunPlan> PlanRunOn(ClusterAccess* cluster, const RunOptions& options);

// Creates the Job, stores its inputs and starts it. A failure deletes the Job.
absl::StatusOr<SubmittedJob> SubmitRun(ClusterAccess* cluster, const RunOptions& options);

}  // namespace skiff::sdk
