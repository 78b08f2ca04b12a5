// The $(NAME) references that the kubelet expands in commands, arguments, variables and probes.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"

namespace skiff::api {

// Returns the text that the kubelet expands to `text`. It reads $$ as a dollar sign.
inline std::string EscapeVariableReferences(absl::string_view text) {
  return absl::StrReplaceAll(text, {{"$", "$$"}});
}

}  // namespace skiff::api
