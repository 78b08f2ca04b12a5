// Writes the entries of an archive into a directory, and never follows a link below that.
//
// Threads: any; blocks on the disk.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/unique_fd.h"
#include "blobs/archive.h"

namespace skiff::blobs {

using FileOwner = std::optional<std::pair<uid_t, gid_t>>;

struct UnpackOptions {
  // The directory may have entries and readers: each file is written under a temporary name and
  // renamed, and synced first if it is large. Otherwise the disk's reserve is kept (CheckSpace).
  bool replaces = false;
  FileOwner owner = {};
  // Gets the position in the archive. An error ends the call.
  std::function<absl::Status(int64_t)> on_progress = {};
};

struct UnpackResult {
  int64_t files = 0;
  int64_t bytes = 0;
  std::map<std::string, std::string> errors;  // The archive's error entries, by path.
};

// `directory` exists. An absolute name is unpacked below it.
absl::StatusOr<UnpackResult> Unpack(BlobReader* archive, const std::string& directory,
                                    const UnpackOptions& options);

// Opens the directory `path` below `root`, and creates what is missing of it with mode 755.
absl::StatusOr<UniqueFd> OpenOrCreateDirectories(int root, absl::string_view path,
                                                 const FileOwner& owner);

}  // namespace skiff::blobs
