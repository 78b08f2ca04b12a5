// Variables as the Compose specification has them: interpolation, and files in the .env format.
//
// Threads: any.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::cli::compose {

using Variables = std::map<std::string, std::string, std::less<>>;

// Replaces $NAME, ${NAME} and the forms with :-, -, :+, +, :? and ?, which may nest. $$ is a dollar
// sign. A variable that is not set and has no default is empty, and is added to `unset`.
absl::StatusOr<std::string> Interpolate(absl::string_view text, const Variables& variables,
                                        std::set<std::string>* unset);

// Adds the variables of a file to `out`. Values may refer to `environment`, and else to `out`.
// kNotFound: there is no such file. kInvalidArgument names the line.
absl::Status ReadEnvFile(const std::string& path, const Variables& environment, Variables* out,
                         std::set<std::string>* unset);

// Splits a command into words as a POSIX shell does, without expanding anything.
absl::StatusOr<std::vector<std::string>> SplitWords(absl::string_view command);

}  // namespace skiff::cli::compose
