#include "base/secret_file.h"

#include <filesystem>

#include "base/paths.h"
#include "base/replace_file.h"

namespace skiff {

absl::Status WriteSecretFile(const std::string& path, absl::string_view bytes) {
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::path(path).parent_path();
  if (!directory.empty()) CreateOwnedDirectories(directory, error);
  if (error) return ErrnoStatus(error.value(), path);
  return ReplacePrivateFile(path, bytes);
}

}  // namespace skiff
