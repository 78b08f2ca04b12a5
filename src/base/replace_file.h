// Replaces a small private file atomically and durably.
//
// Threads: any, but one at a time for each path. The function blocks.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string>

#include "base/status.h"
#include "base/sync_directory.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"

namespace skiff {

// Writes `path`.new with mode 0600 and renames it. After a crash the file has either its old or its
// new contents. The directory must exist. An error names the file or the directory.
inline absl::Status ReplacePrivateFile(const std::string& path, absl::string_view bytes) {
  const std::string fresh = path + ".new";
  const UniqueFd fd(open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!fd.valid() || fchmod(fd.get(), 0600) != 0 || !WriteFully(fd.get(), bytes) ||
      fsync(fd.get()) != 0 || rename(fresh.c_str(), path.c_str()) != 0) {
    return ErrnoStatus(errno, path);
  }
  return SyncDirectory(std::filesystem::path(path).parent_path().string());
}

}  // namespace skiff
