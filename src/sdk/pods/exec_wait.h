// Cluster::Exec as an operation.
//
// Threads: as Operation.
#pragma once

#include <memory>

#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

// The one item is the result. With `read_pod`, the operation first reads the pod with the rights of
// the handle's user, as kubectl does, and fails unless its status shows the container as running.
std::unique_ptr<Operation<ExecResult>> WaitForExec(ClusterAccess* cluster, ExecQuery query,
                                                   absl::Duration timeout, bool read_pod);

}  // namespace skiff::sdk
