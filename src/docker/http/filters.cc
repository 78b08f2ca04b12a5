#include "docker/http/filters.h"

#include <re2/re2.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "docker/http/json.h"

namespace skiff::docker {
namespace {

bool HasLabel(const StringMap& labels, const std::string& wanted) {
  const size_t equals = wanted.find('=');
  const auto found = labels.find(wanted.substr(0, equals));
  return found != labels.end() &&
         (equals == std::string::npos || found->second == wanted.substr(equals + 1));
}

absl::Status MalformedFilters() {
  return absl::InvalidArgumentError(
      R"(invalid filter: expected JSON such as {"label":["a=b"]} or {"label":{"a=b":true}})");
}

}  // namespace

absl::StatusOr<Filters> Filters::Parse(absl::string_view text,
                                       std::initializer_list<absl::string_view> allowed) {
  Filters filters;
  if (text.empty()) return filters;
  const absl::StatusOr<Json> json = Json::Parse(text);
  if (!json.ok() || (!json->is_object() && !json->is_null())) return MalformedFilters();
  for (const auto& [key, given] : json->entries()) {
    if (std::find(allowed.begin(), allowed.end(), key) == allowed.end()) {
      return absl::InvalidArgumentError(absl::StrCat("invalid filter '", key, "'"));
    }
    if (!given.is_array() && !given.is_object() && !given.is_null()) return MalformedFilters();
    std::vector<std::string>& values = filters.values_[key];
    for (const Json& item : given.items()) {
      if (!item.is_string()) return MalformedFilters();
      values.push_back(item.text());
    }
    for (const Json::Entry& entry : given.entries()) values.push_back(entry.first);
  }
  return filters;
}

const std::vector<std::string>& Filters::Values(absl::string_view key) const {
  static const auto* const kNone = new std::vector<std::string>();
  const auto found = values_.find(key);
  return found == values_.end() ? *kNone : found->second;
}

bool Filters::MatchAny(absl::string_view key,
                       absl::FunctionRef<bool(const std::string&)> matches) const {
  const std::vector<std::string>& values = Values(key);
  return values.empty() || std::any_of(values.begin(), values.end(), matches);
}

bool Filters::MatchExact(absl::string_view key, absl::string_view value) const {
  return MatchAny(key, [&](const std::string& wanted) { return wanted == value; });
}

bool Filters::MatchPrefix(absl::string_view key, absl::string_view value) const {
  return MatchAny(key, [&](const std::string& wanted) { return absl::StartsWith(value, wanted); });
}

bool Filters::MatchPattern(absl::string_view key, absl::string_view value) const {
  return MatchAny(key, [&](const std::string& wanted) {
    return wanted == value || RE2::PartialMatch(std::string(value), RE2(wanted, RE2::Quiet));
  });
}

bool Filters::MatchLabels(const std::map<std::string, std::string>& labels) const {
  const auto has_all = [&](const std::vector<std::string>& wanted) {
    return std::all_of(wanted.begin(), wanted.end(),
                       [&](const std::string& label) { return HasLabel(labels, label); });
  };
  return has_all(Values("label")) && !(Has("label!") && has_all(Values("label!")));
}

absl::StatusOr<std::optional<bool>> Filters::Bool(absl::string_view key) const {
  std::optional<bool> result;
  for (const std::string& value : Values(key)) {
    const bool yes = value == "true" || value == "1";
    if ((!yes && value != "false" && value != "0") || result == !yes) {
      return absl::InvalidArgumentError(absl::StrCat("invalid filter '", key, "=", value, "'"));
    }
    result = yes;
  }
  return result;
}

absl::StatusOr<absl::Time> Filters::Until(absl::Time now) const {
  const std::vector<std::string>& values = Values("until");
  if (values.empty()) return absl::InfiniteFuture();
  if (values.size() > 1) return absl::InvalidArgumentError("more than one until filter specified");
  return ParseTimestamp(values[0], now);
}

}  // namespace skiff::docker
