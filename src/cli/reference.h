// `skiff manual` and `skiff completion`, which are generated from the command line definition.
//
// Threads: one at a time.
#pragma once

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace skiff::cli {

// Registers both commands. They describe `app` as it is when they run.
void AddReference(CLI::App& app);

}  // namespace skiff::cli
