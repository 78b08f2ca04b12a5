// `skiff backup create`, `list`, `verify`, `restore` and `restore-claim`.
#pragma once

#include <functional>

#include "absl/status/status.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's namespace.
class App;
}

namespace skiff::cli {

// Adds `backup` to `app`. `done` gets the result.
void AddBackupCommands(CLI::App& app, const std::function<void(const absl::Status&)>& done);

}  // namespace skiff::cli
