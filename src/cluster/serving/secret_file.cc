#include "cluster/serving/secret_file.h"

#include <filesystem>

#include "base/replace_file.h"

namespace skiff::cluster {

absl::Status WriteSecretFile(const std::string& path, absl::string_view bytes) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  return ReplacePrivateFile(path, bytes);
}

}  // namespace skiff::cluster
