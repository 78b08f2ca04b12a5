// Reads a YAML stream into JSON texts, with go-yaml's rules for anchors, merge keys and tags.
// Callers use YamlToJson (codec.h) or manifest.h, which also handle encodings and JSON.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::api {

// What becomes of a key that one mapping has twice.
enum class DuplicateKeys {
  kKeep,      // Both are in the JSON, so that strict decoding can report them.
  kLastWins,  // As in kubectl.
};

// One JSON text for each document of `utf8` that is not empty. kInvalidArgument names the line and
// column.
absl::StatusOr<std::vector<std::string>> ReadYamlStream(absl::string_view utf8,
                                                        DuplicateKeys duplicates);

}  // namespace skiff::api
