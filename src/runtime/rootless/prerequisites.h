// What an ordinary user can do on this host, for `skiff check` and for the node's events.
//
// Threads: any; blocks on the kernel and changes nothing.
#pragma once

#include <vector>

#include "runtime/host_check.h"

namespace skiff::runtime {

// Only the first result, "user namespaces", is required for containers.
std::vector<CheckResult> CheckRootlessHost();

}  // namespace skiff::runtime
