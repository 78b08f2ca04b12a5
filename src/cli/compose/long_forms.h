// Rewrites the short forms of a Compose document as long ones, so that any two can be merged.
//
// Threads: any; pure.
#pragma once

#include <filesystem>

#include "absl/status/status.h"
#include "api/json_value.h"
#include "cli/compose/inputs.h"
#include "cli/compose/variables.h"

namespace skiff::cli::compose {

// Where a secret or config with `environment` has the value of that variable.
inline constexpr char kInheritedContentKey[] = "x-skiff-content";
// Where a mount has the list of the modes in its short form that Compose does not define.
inline constexpr char kUnknownModesKey[] = "x-skiff-unknown-modes";

// Afterwards `environment`, `labels` and the like are mappings; `dns`, `tmpfs` and the like are
// lists; volumes, secrets, configs and env files are lists of mappings; and paths of the host are
// absolute, taken from `directory`. Values of a wrong type stay for the conversion to report.
absl::Status ExpandShortForms(const std::filesystem::path& directory, const Variables& variables,
                              Inputs* inputs, api::JsonValue* document);

// Fills in what depends on the directory and the variables of the merged files: the default build
// context, and the values that are inherited from the environment.
absl::Status ApplyProjectDefaults(const std::filesystem::path& directory,
                                  const Variables& variables, Inputs* inputs,
                                  api::JsonValue* document);

// A mount's target without ".", "..", and repeated or trailing slashes, if it is absolute.
std::string CleanTarget(absl::string_view path);

// `path` relative to `directory`, or with "~" to the home directory.
std::string HostPath(const std::filesystem::path& directory, const Variables& variables,
                     const std::string& path);

}  // namespace skiff::cli::compose
