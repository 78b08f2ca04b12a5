// The annotation with which a pod lowers its limit on processes and threads.
//
// Threads: any; a pure function.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "api/object.h"

namespace skiff::node {

// Returns 0 for a pod without the annotation. kInvalidArgument.
inline absl::StatusOr<int64_t> PidsLimitOf(const corev1::Pod& pod) {
  constexpr int64_t kLeast = 4;  // On cgroup v2, the shim and each exec's helper count too.
  const auto found = pod.metadata().annotations().find(api::kPidsLimitAnnotation);
  if (found == pod.metadata().annotations().end()) return 0;
  int64_t limit = 0;
  if (absl::SimpleAtoi(found->second, &limit) && limit >= kLeast) return limit;
  return absl::InvalidArgumentError(absl::StrCat("the annotation ", api::kPidsLimitAnnotation,
                                                 " is \"", found->second,
                                                 "\"; give a number of at least ", kLeast));
}

}  // namespace skiff::node
