// `skiff upload` and `skiff job`: files of any size for Jobs (docs/files.md).
//
// Threads: the main one.
#pragma once

#include "absl/status/status.h"
#include "cli/commands.h"
#include "cli/test_commands.h"

namespace skiff::cli {

void AddUploadCommands(CLI::App& app, const TestCommandContext& context);
void AddJobCommands(CLI::App& app, const TestCommandContext& context);

// For `skiff logs job/NAME`, when the Job has no pod: prints the log that is stored with its
// outputs. Returns `no_pod` if there is none, or if an option needs the pod.
absl::Status PrintStoredLog(const Common& common, const LogsOptions& options, absl::Status no_pod);

}  // namespace skiff::cli
