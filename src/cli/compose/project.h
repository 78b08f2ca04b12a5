// Finds the files, the variables, the name and the profiles of a Compose project, and loads it.
//
// Threads: any; it blocks on the disk.
#pragma once

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "cli/compose/inputs.h"
#include "cli/compose/variables.h"

namespace skiff::cli::compose {

struct ProjectOptions {
  // Empty: COMPOSE_FILE, or else compose.yaml and its override, here or above.
  std::vector<std::string> files;
  std::string name;
  std::vector<std::string> env_files;  // Empty: .env.
  std::vector<std::string> profiles;
  std::string directory;                 // Empty: that of the first file.
  std::optional<Variables> environment;  // Nothing: that of the process.
  FileReader reader = ReadLimitedFile;
};

struct Project {
  std::string name;
  std::string first_file;
  std::filesystem::path directory;
  Variables variables;
  std::set<std::string> profiles;
  api::JsonValue document;  // In long form (long_forms.h). Every scalar is a string or null.
  std::vector<std::string> warnings;
  FileReader reader;

  // Whether the service has no profiles, or one that is enabled.
  bool Enables(const api::JsonValue& service) const;
  // Whether a variable such as COMPOSE_REMOVE_ORPHANS is true.
  bool HasFlag(const char* variable) const;
};

absl::StatusOr<Project> LoadProject(const ProjectOptions& options);

}  // namespace skiff::cli::compose
