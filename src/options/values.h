// Finds options, and reads and writes their values as text.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "options/option.h"

namespace skiff::options {

enum class Type {
  kBoolean,  // true, false, 1 or 0.
  kInt32,    // Decimal, as are the next three.
  kInt64,
  kUint64,
  kVerbosity,  // 0 to 4.
  kDuration,   // 90s or 1h30m; a bare number is seconds.
  kText,
  kPath,
  kList,  // Items with commas between them.
  kMap,   // One KEY=VALUE.
};

Type TypeOf(const Option& option);
// Returns "data-dir" for the usage "--data-dir DIR", or "" if the program lacks the option.
absl::string_view FlagOf(const Option& option);
// Returns "DIR" for the same usage.
absl::string_view ValueWordOf(const Option& option);

// Returns the rows that have one of `roles`, in the table's order.
std::vector<const Option*> OptionsFor(Roles roles);

// Splits at commas, and drops spaces and empty items. `List` is a set or a vector of strings.
template <typename List>
List SplitList(absl::string_view text) {
  List items;
  for (const absl::string_view item : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    items.insert(items.end(), std::string(absl::StripAsciiWhitespace(item)));
  }
  return items;
}

// Replaces the value, or adds an entry to a map. kInvalidArgument says what form the value needs,
// without the option's name; the value then stays as it was.
absl::Status SetValue(const Option& option, absl::string_view text, Settings* settings);
// Returns the value as text, with commas between the entries of a map.
std::string ValueOf(const Option& option, Settings settings);

// As SetValue, for an option of the library. kInvalidArgument also if there is none of that name.
absl::Status SetByName(absl::string_view name, absl::string_view text, Settings* settings);

// Returns `; did you mean "NAME"?` if one of `known` differs from `name` only slightly, or else "".
std::string Suggestion(absl::string_view name, const std::vector<absl::string_view>& known);

}  // namespace skiff::options
