// Gives a container a new tmpfs at each start, in place of the pod's volumes in memory that an
// annotation names.
//
// Threads: any; pure.
#pragma once

#include "absl/status/status.h"
#include "api/types.h"
#include "runtime/runtime.h"

namespace skiff::node {

// A read-only mount stays as it is. kInvalidArgument: a named volume is no emptyDir in memory.
absl::Status UseFreshTmpfs(const corev1::Pod& pod, bool on_host, runtime::ContainerSpec* spec);

}  // namespace skiff::node
