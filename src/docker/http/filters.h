// The query parameter `filters`, in both of its forms: {"label":["a=b"]} and
// {"label":{"a=b":true}}. An object matches if it matches every key; and a key, if it matches any
// value. Labels are the exception: all of them must match. A key that is not given matches
// everything.
//
// Threads: a plain value.
#pragma once

#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::docker {

class Filters {
 public:
  // kInvalidArgument: malformed, or "invalid filter 'KEY'" for a key that is not in `allowed`.
  static absl::StatusOr<Filters> Parse(absl::string_view text,
                                       std::initializer_list<absl::string_view> allowed);

  bool Has(absl::string_view key) const { return !Values(key).empty(); }
  const std::vector<std::string>& Values(absl::string_view key) const;

  bool MatchAny(absl::string_view key, absl::FunctionRef<bool(const std::string&)> matches) const;
  bool MatchExact(absl::string_view key, absl::string_view value) const;
  // A filter value is a prefix of `value`, as for IDs.
  bool MatchPrefix(absl::string_view key, absl::string_view value) const;
  // A filter value is a regular expression that is found in `value`, as for names.
  bool MatchPattern(absl::string_view key, absl::string_view value) const;
  // The keys "label" and "label!", with values "KEY" and "KEY=VALUE".
  bool MatchLabels(const std::map<std::string, std::string>& labels) const;

  // Unset if the key is absent. kInvalidArgument: not one of true, false, 1 and 0.
  absl::StatusOr<std::optional<bool>> Bool(absl::string_view key) const;
  // The key "until" of prune requests; absl::InfiniteFuture() if it is absent.
  absl::StatusOr<absl::Time> Until(absl::Time now) const;

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> values_;
};

}  // namespace skiff::docker
