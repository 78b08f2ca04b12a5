// Cluster::Wait as an operation.
//
// Threads: as Operation.
#pragma once

#include <memory>
#include <string>
#include <variant>

#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

// The operation has no items, and is done when the condition holds. kInvalidArgument: the
// condition cannot be parsed.
absl::StatusOr<std::unique_ptr<Operation<std::monostate>>> WaitForCondition(
    ClusterAccess* cluster, ObjectRef object, const std::string& condition, absl::Duration timeout);

}  // namespace skiff::sdk
