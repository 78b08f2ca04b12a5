// Variables as the Compose specification has them: interpolation, and files in the .env format.
//
// Threads: any.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "cli/compose/inputs.h"

namespace skiff::cli::compose {

using Variables = std::map<std::string, std::string, std::less<>>;
// Where a name is looked up, in this order.
using Scope = std::vector<const Variables*>;

// Replaces $NAME, ${NAME} and the forms with :-, -, :+, +, :? and ?, which may nest. $$ is a dollar
// sign. A variable that is not set and has no default is empty, and gets a warning.
absl::StatusOr<std::string> Interpolate(absl::string_view text, const Scope& scope, Inputs* inputs);

// Adds the variables of a file to `out`. Values may refer to `scope`, and else to `out`.
// kNotFound: there is no such file. kInvalidArgument names the line.
absl::Status ReadEnvFile(const std::string& path, Scope scope, Inputs* inputs, Variables* out);
// The same for the .env of a directory, which need not exist.
absl::Status ReadDefaultEnvFile(const std::filesystem::path& directory,
                                const Variables& environment, Inputs* inputs, Variables* out);
// The same for `format: raw`, in which quotes and dollar signs are ordinary characters.
absl::Status ReadRawEnvFile(const std::string& path, const Scope& scope, Inputs* inputs,
                            Variables* out);

struct CommandLine {
  std::vector<std::string> words;
  std::string dropped;  // From the first shell operator outside quotes.
};
// Splits a command into words as Docker Compose does, without expanding anything.
absl::StatusOr<CommandLine> SplitWords(absl::string_view command);

}  // namespace skiff::cli::compose
