// The part of a seccomp filter that allows system calls by number alone. The kernel compiles a
// filter anew for each container, in time proportional to its length. libseccomp emits a test for
// every call; this tests ranges of consecutive numbers, of which there are far fewer.
#pragma once

#include <linux/filter.h>

#include <cstdint>
#include <set>
#include <vector>

#include "absl/status/statusor.h"

namespace skiff::runtime {

// Returns instructions that allow `numbers` on the architecture `audit_arch` (AUDIT_ARCH_*). Any
// other call continues after the last instruction.
absl::StatusOr<std::vector<sock_filter>> AllowSyscallRanges(uint32_t audit_arch,
                                                            const std::set<uint32_t>& numbers);

}  // namespace skiff::runtime
