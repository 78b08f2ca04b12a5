// Reads manifests as `kubectl -f` does: YAML or JSON streams, in UTF-8 or UTF-16, with lists.
//
// This differs from YamlToJson (codec.h), which reads request bodies, in three ways. Of a key that
// is given twice the last wins, the last line ends with a newline whether or not the text does, and
// a JSON number such as 80.0 becomes 80.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::api {

// One JSON text for each document that is not empty. kInvalidArgument names the line and column.
absl::StatusOr<std::vector<std::string>> ManifestDocuments(absl::string_view text);

// The same, with the items of each list (List, ConfigMapList, ...) in place of the list. An item
// with neither kind nor apiVersion takes them from its list.
absl::StatusOr<std::vector<std::string>> ManifestObjects(absl::string_view text);

}  // namespace skiff::api
