// Runs a system call that may hang, such as one on an NFS mount whose server is down, in a child
// process that is killed at a deadline.
//
// Threads: any but an event loop; blocks for at most the timeout and one more second.
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace skiff::node {

// Returns what `call` returned, by convention 0 or an errno, or kDeadlineExceeded. `call` runs
// after fork(2), so it may only make system calls, and it has none of the caller's descriptors.
absl::StatusOr<int> RunInHelperProcess(absl::FunctionRef<int()> call, absl::Duration timeout);

}  // namespace skiff::node
