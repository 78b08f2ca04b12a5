// `skiff run`: creates one pod, and optionally follows it to its end and deletes it.
//
// Threads: the main one, before any other has started.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/commands.h"

namespace skiff::cli {

struct RunPodOptions {
  std::string name;
  std::string image;
  std::vector<std::string> command;
  std::string restart;  // Empty: Never with `remove`, and otherwise Always.
  std::string runtime_class;
  std::vector<std::string> env;  // NAME=VALUE
  std::string labels;            // KEY=VALUE,KEY=VALUE
  bool attach = false;
  bool input = false;  // Implies `attach`.
  bool terminal = false;
  bool remove = false;
  bool quiet = false;
  std::string running_timeout = "1m";
};

// Returns the exit code of the container's first run if it is attached, and otherwise 0.
absl::StatusOr<int> RunPod(const Common& common, const RunPodOptions& options);

}  // namespace skiff::cli
