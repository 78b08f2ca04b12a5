// Merges Compose documents by the rules of the Compose specification. All are in long form.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/json_value.h"
#include "cli/compose/inputs.h"

namespace skiff::cli::compose {

// Merges `from` over `into`. `path` has the keys that lead to both; it is empty for documents.
// kInvalidArgument: one has a list or a mapping where the other has something else.
absl::Status MergeOver(api::JsonValue from, std::vector<std::string> path, Inputs* inputs,
                       api::JsonValue* into);

// Removes the keys that `resets` marks (see Document).
absl::Status ApplyResets(const api::JsonValue& resets, Inputs* inputs, api::JsonValue* value);

// Of the items in a service's lists that have the same identity, such as mounts with one target,
// keeps the last at the position of the first.
void RemoveOverriddenItems(api::JsonValue* document);

}  // namespace skiff::cli::compose
