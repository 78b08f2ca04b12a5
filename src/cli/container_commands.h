// `skiff exec` and `skiff cp`.
//
// Threads: the main one, before any other has started.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/commands.h"

namespace skiff::cli {

struct ExecOptions {
  std::string what;  // As in LogsOptions.
  std::string container;
  std::vector<std::string> command;
  bool input = false;
  bool terminal = false;
  bool attach = false;  // To the container's own streams, without a command.
};
// Returns the command's exit code.
absl::StatusOr<int> Exec(const Common& common, const ExecOptions& options);

struct CopyOptions {
  std::string source;  // One of these two is [NAMESPACE/]POD:PATH.
  std::string destination;
  std::string container;
};
absl::Status Copy(const Common& common, const CopyOptions& options);

}  // namespace skiff::cli
