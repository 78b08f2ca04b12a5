// A value of a configuration file with its place, which every error names.
//
//   const Field root(&document, "");
//   SKIFF_RETURN_IF_ERROR(root.CheckKeys({"s3"}));
//   root.Member("s3").Member("bucket").Text();  // "s3.bucket must be a string"
//
// Threads: any. A field points into its document, which must outlive it.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/json_value.h"

namespace skiff::config {

class Field;

// How a format words its errors. The defaults are those of Skiff's own formats.
struct Wording {
  absl::string_view root = "the document";  // The name of the empty place; it may be empty too.
  absl::string_view separator = " ";        // Between the place and the problem.
  absl::string_view not_mapping = "must be a mapping";
  absl::string_view not_list = "must be a list";
  absl::string_view not_string = "must be a string";
  absl::string_view not_flag = "must be true or false";
  // Returns the error for an unknown `key`; `known` lists the others. Null selects the default.
  absl::Status (*unknown_key)(const Field& mapping, const std::string& key,
                              const std::string& known) = nullptr;
};

inline constexpr Wording kDefaultWording;

// A null value counts as absent. Every error is kInvalidArgument.
class Field {
 public:
  // `value` is null for an absent field. `wording` must outlive the field.
  Field(const api::JsonValue* value, std::string place, const Wording* wording = &kDefaultWording)
      : value_(value), place_(std::move(place)), wording_(wording) {}

  bool present() const { return value_ != nullptr && !value_->is_null(); }
  bool is_string() const { return present() && value_->is_string(); }
  // Returns the value, which is null if the field is absent.
  const api::JsonValue& value() const;
  const std::string& place() const { return place_; }

  absl::Status Error(absl::string_view problem) const;
  // Returns the same value, which errors call `place`.
  Field Named(std::string place) const { return {value_, std::move(place), wording_}; }

  Field Member(absl::string_view name) const;
  // Returns the keys of a mapping, which may be absent.
  absl::StatusOr<std::vector<std::string>> Keys() const;
  absl::Status CheckKeys(const std::vector<absl::string_view>& known) const;
  // Returns the items of a list, which may be absent.
  absl::StatusOr<std::vector<Field>> Items() const;

  // Returns a string of any length, or "" if the field is absent.
  absl::StatusOr<std::string> String() const;
  // Returns one line of text. A number counts as the text that it was written with.
  absl::StatusOr<std::string> Text(const std::string& fallback = "") const;
  // Returns an absolute path without ".", ".." and a final slash.
  absl::StatusOr<std::string> Path(const std::string& fallback = "") const;
  absl::StatusOr<bool> Flag(bool fallback) const;

 private:
  const api::JsonValue* value_;
  std::string place_;
  const Wording* wording_;
};

}  // namespace skiff::config
