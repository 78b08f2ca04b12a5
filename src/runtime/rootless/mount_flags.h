// Mount flags such as noexec for a volume's directory. Without root, the node cannot mount the
// directory itself. It records the flags beside it, and each container sets them in its own mount
// namespace.
//
// Threads: any; calls block on the disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {

// `flags` are MS_NOSUID, MS_NODEV and MS_NOEXEC. Call it before `dir` exists under that name.
absl::Status RecordMountFlags(const std::string& dir, unsigned long flags);

// Adds the steps that set the recorded flags, if `dir` has any. They must run before the step that
// opens `dir`. Afterwards, the mount's path would be one that containers can redirect.
absl::Status AddRecordedMountFlags(const std::string& dir, Script* script);

}  // namespace skiff::runtime
