// Reads the one YAML or JSON document of a configuration file.
//
// Threads: any. ReadDocument blocks on the disk.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/json_value.h"

namespace skiff::config {

// What a format asks of its text.
struct DocumentRules {
  // The error for several documents, or for none unless `may_be_empty`.
  absl::string_view count_error = "it must hold one YAML document";
  bool may_be_empty = true;
  // Whether to reject a scalar that YAML changes for lack of quotes, such as 010 or the key ON.
  bool read_as_written = true;
  // Whether to reject a key that a mapping has twice. Otherwise the last value is used.
  bool unique_keys = false;
};

// Returns the only document, or null if there is none. kInvalidArgument: the text is malformed or
// breaks a rule.
absl::StatusOr<api::JsonValue> ParseDocument(absl::string_view yaml,
                                             const DocumentRules& rules = {});
// The same for a file. kNotFound: it does not exist.
absl::StatusOr<api::JsonValue> ReadDocument(const std::string& path,
                                            const DocumentRules& rules = {});

}  // namespace skiff::config
