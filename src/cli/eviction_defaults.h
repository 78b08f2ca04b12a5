// The eviction thresholds of `skiff server` without --eviction-hard.
#pragma once

#include <sys/statvfs.h>

#include <cstdint>
#include <filesystem>
#include <string>

namespace skiff::cli {

// They are those of `skiff node`, except that a small file system keeps 5% free and not 100 MiB.
// `data_dir` need not exist yet.
inline std::string DefaultServerEviction(const std::string& data_dir) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(data_dir, error);
  struct statvfs disk {};
  while (statvfs(path.c_str(), &disk) != 0 && path.has_relative_path()) path = path.parent_path();
  const bool small = uint64_t{disk.f_blocks} * disk.f_frsize < uint64_t{2000} << 20;
  return std::string("memory.available<100Mi,nodefs.inodesFree<100,pid.available<100,") +
         (small ? "nodefs.available<5%" : "nodefs.available<100Mi");
}

}  // namespace skiff::cli
