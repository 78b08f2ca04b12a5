// The part of nginx's configuration language that only edits header fields.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <vector>

#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

struct SnippetEdits {
  std::vector<FieldEdit> request;
  std::vector<FieldEdit> response;
  TextTemplate host;  // From "proxy_set_header Host".
};

// Returns nothing if the snippet has any other directive, or a variable that is not supported.
std::optional<SnippetEdits> ParseSnippet(absl::string_view text);

}  // namespace skiff::network::ingress
