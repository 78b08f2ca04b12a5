// Moves what a container can write out of its attempt's directory, into ContainerSpec::scratch_dir.
// `upper`, `work`, `volumes` and `termination` are then symbolic links.
//
// Threads: any; calls block on the disk.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace skiff::runtime {

// Creates the links in `attempt_dir` and their targets. Does nothing if `scratch_dir` is empty.
absl::Status LinkScratchDir(const std::string& attempt_dir, const std::string& scratch_dir);

// Returns the bytes in the attempt's scratch directory, or 0 if it has none.
int64_t ScratchBytes(const std::string& attempt_dir);

// Copies the termination message into `attempt_dir`, before the scratch directory is removed. On a
// full disk, the message is lost.
void KeepTerminationMessage(const std::string& attempt_dir);

}  // namespace skiff::runtime
