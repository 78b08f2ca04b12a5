// Reads the output files of a finished Job from its Secrets (client/run_protocol.h).
//
// Threads: as Cluster.
#pragma once

#include "skiff/jobs.h"

namespace skiff::sdk {

// Returns the container whose log and files belong to the result; null if its pod is gone.
const ContainerResult* LastContainerOf(const JobResult& result);

// Fills `files` and `file_errors` with what the Job's last container wrote. kDataLoss: the Secrets
// are damaged.
absl::Status ReadJobOutputs(Cluster* cluster, const ObjectRef& job, JobOutput* out);

}  // namespace skiff::sdk
