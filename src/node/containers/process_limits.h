// The annotations that lower a container's resource limits (setrlimit) and the size of its log.
//
// Threads: any.
#pragma once

#include "absl/status/status.h"
#include "api/types.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Applies api::kUlimitsAnnotation and api::kLogLimitsAnnotation. kInvalidArgument: one is
// malformed, or asks for a hard limit above that of this process.
absl::Status ApplyProcessLimits(const corev1::Pod& pod, const runtime::Runtime& runtime,
                                runtime::ContainerSpec* spec);

}  // namespace skiff::node
