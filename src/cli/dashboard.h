// `skiff dashboard`: serves the web dashboard for the current kubeconfig until it is interrupted.
//
// Threads: the main one, before any other has started.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "cli/commands.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's namespace.
class App;
}

namespace skiff::cli {

// Adds the options and the action to `command`. `common` outlives it; `done` gets the result.
void DefineDashboard(CLI::App* command, const Common* common,
                     std::function<void(const absl::Status&)> done);

}  // namespace skiff::cli
