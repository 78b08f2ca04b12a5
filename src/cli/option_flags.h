// The flags that come from the table of options (options/option.h).
//
// Threads: the one that parses the command line.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "options/option.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's namespace.
class App;
}  // namespace CLI

namespace skiff::cli {

// Call it after parsing, while the command exists.
using ReadSettings = std::function<absl::StatusOr<options::Settings>()>;

// Adds the flags of every option of `role`, and --config.
ReadSettings AddOptionFlags(CLI::App* command, options::Roles role);
// Adds the flags of the server's options with these names.
ReadSettings AddServerFlags(CLI::App* command, const std::set<std::string>& names);

}  // namespace skiff::cli
