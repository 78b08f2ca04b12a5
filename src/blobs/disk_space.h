// Keeps blobs from filling the disk on which the object store and the pods also depend.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace skiff::blobs {

// kResourceExhausted: writing `bytes` more in `dir` would leave less than 512 MiB or 5% of the file
// system, whichever is smaller, or less than 1% of its inodes are free.
absl::Status CheckSpace(const std::string& dir, int64_t bytes);

// "1.5 GiB"
std::string FormatBytes(int64_t bytes);

}  // namespace skiff::blobs
