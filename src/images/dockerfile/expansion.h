// Expands the variables in a word of a Dockerfile: $NAME, ${NAME}, and ${NAME} with one of the
// shell's operators :- - :+ + :? ? # ## % %% / and //.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::images {

struct Expander {
  std::map<std::string, std::string> variables;
  char escape = '\\';

  // Also removes quotes and escapes. kInvalidArgument: a quote or brace is not closed, an operator
  // is unknown, or the variable of a "?" is missing.
  absl::StatusOr<std::string> Word(absl::string_view word) const;
  // As a shell reads a here-document: quotes stay, and only $, a line end and itself are escaped.
  absl::StatusOr<std::string> Document(absl::string_view text) const;
};

}  // namespace skiff::images
