// The place of the embedded store in a data directory.
//
// Threads: any.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

namespace skiff::datadir {

inline std::string StoreOf(const std::string& dir) { return dir + "/store"; }

inline bool HasStore(const std::string& dir) {
  std::error_code error;
  return std::filesystem::exists(StoreOf(dir) + "/CURRENT", error);
}

}  // namespace skiff::datadir
