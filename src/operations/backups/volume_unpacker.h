// Unpacks the tar of a volume, with owners, modes, times, links, xattrs and holes.
//
// Threads: any; blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "runtime/image/byte_stream.h"

namespace skiff::operations {

// `dir` exists and is empty. No symbolic link is followed and nothing is overwritten, so no entry
// can leave it. What an ordinary user cannot restore is added to `warnings`.
absl::Status UnpackVolume(const runtime::ByteSource& tar, const std::string& dir,
                          std::vector<std::string>* warnings);

absl::Status CreateEmptyVolume(const std::string& dir);

// Creates `dir` as a local-path volume with the files of a tar, which may be opened twice. With
// `enforced_bytes`, its file system is mounted at `mount_point` during the call.
absl::Status CreateRestoredVolume(absl::FunctionRef<runtime::ByteSource()> open_tar,
                                  const std::string& dir, int64_t enforced_bytes,
                                  const std::string& mount_point,
                                  std::vector<std::string>* warnings);

absl::Status SyncFileSystemOf(const std::string& dir);

}  // namespace skiff::operations
