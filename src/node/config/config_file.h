// Reads a YAML file that configures the nodes, with errors that name the field.
//
// Threads: any. ReadConfigFile blocks on the disk.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/status.h"
#include "runtime/linux/mounts.h"

namespace skiff::node {

// Returns the file's only document, or null if it has none. kNotFound. kInvalidArgument: it is
// malformed, or YAML would change a scalar that lacks quotes.
absl::StatusOr<api::JsonValue> ReadConfigFile(const std::string& path);

// A value of the file with its place, which every error names.
class ConfigField {
 public:
  ConfigField(const api::JsonValue* value, std::string place)
      : value_(value), place_(std::move(place)) {}

  bool present() const { return value_ != nullptr && !value_->is_null(); }
  bool is_string() const { return present() && value_->is_string(); }
  const api::JsonValue& value() const { return *value_; }  // Only if present.
  const std::string& place() const { return place_; }

  absl::Status Error(absl::string_view problem) const {
    return absl::InvalidArgumentError(
        absl::StrCat(place_.empty() ? "the document" : place_, " ", problem));
  }

  ConfigField Member(const std::string& name) const {
    return {present() ? value_->Find(name) : nullptr,
            place_.empty() ? name : absl::StrCat(place_, ".", name)};
  }

  // Returns the keys of a mapping, which may be absent.
  absl::StatusOr<std::vector<std::string>> Keys() const {
    std::vector<std::string> out;
    if (!present()) return out;
    if (!value_->is_object()) return Error("must be a mapping");
    for (const auto& entry : value_->entries()) out.push_back(entry.first);
    return out;
  }

  absl::Status CheckKeys(const std::vector<absl::string_view>& known) const {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, Keys());
    for (const std::string& key : keys) {
      if (std::find(known.begin(), known.end(), key) != known.end()) continue;
      return Error(absl::StrCat("has an unknown field \"", key, "\"; it takes ",
                                absl::StrJoin(known, ", ")));
    }
    return absl::OkStatus();
  }

  // Returns the items of a list, which may be absent.
  absl::StatusOr<std::vector<ConfigField>> Items() const {
    std::vector<ConfigField> out;
    if (!present()) return out;
    if (!value_->is_array()) return Error("must be a list");
    for (const api::JsonValue& item : value_->items()) {
      out.emplace_back(&item, absl::StrCat(place_, "[", out.size(), "]"));
    }
    return out;
  }

  absl::StatusOr<std::string> Text(const std::string& fallback = "") const {
    if (!present()) return fallback;
    if (!is_string() && value_->type() != api::JsonValue::Type::kNumber) {
      return Error("must be a string");
    }
    if (absl::StrContains(value_->text(), '\n') || absl::StrContains(value_->text(), '\0')) {
      return Error("must be one line of text");
    }
    return value_->text();
  }

  absl::StatusOr<std::string> Path(const std::string& fallback = "") const {
    SKIFF_ASSIGN_OR_RETURN(const std::string path, Text(fallback));
    if (!absl::StartsWith(path, "/")) return Error("must be an absolute path");
    return runtime::CleanMountPath(path);
  }

  absl::StatusOr<bool> Flag(bool fallback) const {
    if (!present()) return fallback;
    if (value_->type() != api::JsonValue::Type::kBool) return Error("must be true or false");
    return value_->boolean();
  }

 private:
  const api::JsonValue* value_;  // Null if the field is absent.
  std::string place_;
};

}  // namespace skiff::node
