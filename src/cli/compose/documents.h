// Reads the YAML documents of a Compose file. They are YAML 1.2, in which `no` is a string.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "cli/compose/inputs.h"

namespace skiff::cli::compose {

struct Document {
  // A mapping in which every scalar is a string or null. It lacks the keys tagged !reset.
  api::JsonValue value;
  // Has the shape of `value`, with `true` for each key tagged !reset or !override. Null if none is.
  api::JsonValue resets;
};

// Skips empty documents. Errors name the line.
absl::StatusOr<std::vector<Document>> ParseDocuments(const std::string& text, Inputs* inputs);

}  // namespace skiff::cli::compose
