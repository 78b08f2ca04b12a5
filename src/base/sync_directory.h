// Makes the creation or renaming of a file durable (fsync(2)).
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff {

// An empty `path` is the working directory.
inline absl::Status SyncDirectory(const std::string& path) {
  const char* const name = path.empty() ? "." : path.c_str();
  const UniqueFd fd(open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return fd.valid() && fsync(fd.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, name);
}

}  // namespace skiff
