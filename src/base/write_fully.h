// Writes all of a buffer to a blocking file descriptor.
//
// Threads: any. The function blocks.
#pragma once

#include <unistd.h>

#include <cerrno>

#include "absl/strings/string_view.h"

namespace skiff {

// Returns false with errno set. A single write(2) that a full disk cuts short sets no errno.
inline bool WriteFully(int fd, absl::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

}  // namespace skiff
