// File operations whose results do not depend on the host program's umask or later chdir(2).
#pragma once

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>

namespace skiff {

// Leaves an empty path empty, and any path unchanged if the working directory has been removed.
inline std::string AbsolutePathOf(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

// As std::filesystem::create_directories, but only their owner may write to the new directories.
inline void CreateOwnedDirectories(const std::filesystem::path& path, std::error_code& error) {
  if (std::filesystem::is_directory(path, error)) return;
  if (path.has_parent_path() && path.has_relative_path()) {
    CreateOwnedDirectories(path.parent_path(), error);
    if (error) return;
  }
  error.clear();
  if (mkdir(path.c_str(), 0755) == 0) return;
  const int cause = errno;
  if (std::filesystem::is_directory(path, error)) return;
  error.assign(cause == EEXIST ? ENOTDIR : cause, std::generic_category());
}

}  // namespace skiff
