// The subcommands of `skiff test`, and the client of the test control API behind most of them.
//
// Threads: the main one, before any other has started.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/commands.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's namespace.
class App;
}

namespace skiff::cli {

// What the commands share with main(). The pointers stay valid while the arguments are parsed.
struct TestCommandContext {
  // Adds a subcommand with the connection options, which fill `common`.
  std::function<CLI::App*(CLI::App& parent, const char* name, const char* help)> add_client;
  const Common* common = nullptr;
  const std::vector<std::string>* after_dashes = nullptr;
  int* result = nullptr;  // The exit status.
};

void AddTestCommands(CLI::App& app, const TestCommandContext& context);

}  // namespace skiff::cli
