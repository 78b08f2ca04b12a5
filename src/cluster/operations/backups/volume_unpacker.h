// Unpacks the tar of a volume, with owners, modes, times, links, xattrs and holes.
//
// Threads: any; blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/image/byte_stream.h"

namespace skiff::cluster {

// `dir` exists and is empty. No symbolic link is followed and nothing is overwritten, so no entry
// can leave it. What an ordinary user cannot restore is added to `warnings`.
absl::Status UnpackVolume(const runtime::ByteSource& tar, const std::string& dir,
                          std::vector<std::string>* warnings);

}  // namespace skiff::cluster
