// The commands that work on a stopped data directory: `skiff reset`, `skiff member clear` and
// `skiff snapshot restore --replace`.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "cli/commands.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's namespace.
class App;
}

namespace skiff::cli {

// Adds `reset` to `app`, and `clear` to its command `member`. `done` gets the result.
void AddRecoveryCommands(CLI::App& app, const std::function<void(const absl::Status&)>& done);

// As SnapshotRestore, for a data directory that has been in use.
absl::Status SnapshotReplace(const std::string& file, const std::string& data_dir,
                             const ClusterOptions& options, bool has_peer_listen);

}  // namespace skiff::cli
