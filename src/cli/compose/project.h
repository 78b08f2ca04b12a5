// Finds, reads, interpolates and merges the files of a Compose project.
//
// Threads: any; it blocks on the disk.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "cli/compose/variables.h"

namespace skiff::cli::compose {

struct ProjectOptions {
  std::vector<std::string> files;  // Empty: compose.yaml and its override, here or above.
  std::string name;
  std::vector<std::string> env_files;  // Empty: .env in the project's directory.
  std::vector<std::string> profiles;
};

struct Project {
  std::string name;
  std::filesystem::path directory;
  Variables variables;
  std::set<std::string> unset_variables;
  std::vector<std::string> profiles;
  // Every scalar is a string or null. `environment`, `labels` and the like are always mappings.
  api::JsonValue document;
};

absl::StatusOr<Project> LoadProject(const ProjectOptions& options);

}  // namespace skiff::cli::compose
