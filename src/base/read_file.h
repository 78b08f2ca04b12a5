// Reads a file or a descriptor to its end, and reports the errors that streams hide (a directory
// reads as an empty stream).
//
// Threads: any. The functions block.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "absl/status/statusor.h"
#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff {

// `name` is used in the error.
inline absl::StatusOr<std::string> ReadDescriptorContents(int fd, absl::string_view name) {
  std::string out;
  char buffer[16384];
  while (true) {
    const ssize_t count = read(fd, buffer, sizeof buffer);
    if (count == 0) return out;
    if (count > 0) out.append(buffer, static_cast<size_t>(count));
    if (count < 0 && errno != EINTR) return ErrnoStatus(errno, name);
  }
}

// kNotFound if the file does not exist.
inline absl::StatusOr<std::string> ReadFileContents(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  return ReadDescriptorContents(fd.get(), path);
}

}  // namespace skiff
