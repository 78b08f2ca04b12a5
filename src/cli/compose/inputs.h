// The files that a Compose project reads, and the limits on how large it may grow. Aliases,
// variables, `extends`, `include` and port ranges all multiply text, so each counts what it makes.
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"

namespace skiff::cli::compose {

inline constexpr size_t kMaxFileBytes = size_t{8} << 20;
inline constexpr size_t kMaxProjectBytes = size_t{64} << 20;
inline constexpr size_t kMaxProjectValues = 500'000;

// Returns a file's content. kNotFound: there is no such file.
using FileReader = std::function<absl::StatusOr<std::string>(const std::string& path)>;

// Reads from the disk, and fails after kMaxFileBytes.
absl::StatusOr<std::string> ReadLimitedFile(const std::string& path);

// One for loading a project, and one for converting it.
class Inputs {
 public:
  explicit Inputs(FileReader reader) : reader_(std::move(reader)) {}

  // Each of these three fails with kResourceExhausted once the project is past a limit.
  absl::StatusOr<std::string> Read(const std::string& path);
  absl::Status Count(size_t values, size_t bytes);
  absl::StatusOr<api::JsonValue> Copy(const api::JsonValue& value);

  // Keeps one of equal warnings.
  void Warn(const std::string& text);
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  absl::Status CountTree(const api::JsonValue& value);

  FileReader reader_;
  size_t values_ = 0;
  size_t bytes_ = 0;
  std::vector<std::string> warnings_;
  std::set<std::string> warned_;
};

}  // namespace skiff::cli::compose
