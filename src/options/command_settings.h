// The settings of `skiff dev`, `skiff server` and `skiff node`. A flag replaces the value in the
// configuration file, and that replaces the command's default.
//
// Threads: any. A token that is given as @FILE is read from disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "options/option.h"

namespace skiff::options {

inline constexpr char kDefaultPeerListen[] = "127.0.0.1:2380";

struct GivenValue {
  std::string origin;              // For errors: "--nodes" or "skiff.yaml: nodes".
  std::vector<std::string> items;  // Only a list or a map has other than one.
};
using GivenValues = std::map<const Option*, GivenValue>;

// `role` is one of kDev, kServer and kWorker.
Settings CommandDefaults(Roles role);

// Whether the option's flag takes no value. In the file, it is true or false.
bool IsSwitch(const Option& option);

// Reads a YAML mapping whose keys are the command's flags without their dashes. `file` is used in
// errors. kInvalidArgument: the syntax, an unknown key, or a value of the wrong shape.
absl::StatusOr<GivenValues> ParseConfig(absl::string_view yaml, const std::string& file,
                                        Roles role);

// kInvalidArgument: a value. kNotFound: the file of a token.
absl::StatusOr<Settings> CommandSettings(Roles role, GivenValues config, GivenValues flags);

// Returns the argument itself, or the first word of the file after @.
absl::StatusOr<std::string> ReadToken(const std::string& argument);

}  // namespace skiff::options
