// The wait for a sandbox to start, as an operation.
//
// Threads: as Operation.
#pragma once

#include <memory>
#include <string>

#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

// The one item is the JSON of the pod, once the sandbox runs or if it is stopped. The errors are
// those of Cluster::FindSandbox. A sandbox that runs already needs no watch.
std::unique_ptr<Operation<std::string>> WaitForSandbox(ClusterAccess* cluster, ObjectRef pod,
                                                       absl::Duration timeout);

}  // namespace skiff::sdk
