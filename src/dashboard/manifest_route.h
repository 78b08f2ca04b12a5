// Parses the editor's YAML for the page, so that it is read exactly as `skiff apply` reads it.
//
// Threads: the server's loop.
#pragma once

#include "absl/strings/string_view.h"
#include "http/message.h"

namespace skiff::dashboard {

inline constexpr absl::string_view kManifestPath = "/manifest";

// Responds with a JSON array of the objects in the request's body. A syntax error or a repeated key
// gives status 400, with the line.
void AnswerManifest(http::Exchange& exchange);

}  // namespace skiff::dashboard
