// Lists a directory. The iterators of std::filesystem throw when a read fails; this does not.
//
// Threads: any; blocks on the disk.
#pragma once

#include <dirent.h>

#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/status.h"

namespace skiff {

// Returns the names in a directory, or none if it does not exist. Any other failure is stored in
// `*error`, unless that holds an error already.
inline std::vector<std::string> ListDirectory(const std::string& dir,
                                              absl::Status* error = nullptr) {
  std::vector<std::string> names;
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(opendir(dir.c_str()), closedir);
  while (entries != nullptr) {
    errno = 0;
    const dirent* entry = readdir(entries.get());
    if (entry == nullptr) break;
    const absl::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  if (error != nullptr && errno != 0 && errno != ENOENT && errno != ENOTDIR) {
    error->Update(ErrnoStatus(errno, dir));
  }
  return names;
}

}  // namespace skiff
