// Typed access to a Compose document. It remembers which keys were read, so that every key that the
// conversion does not honour gets a warning. A wrong value records an error and reads as absent.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "cli/compose/inputs.h"

namespace skiff::cli::compose {

struct Findings {
  Inputs inputs;       // Has the warnings.
  absl::Status error;  // The first.
  absl::flat_hash_set<const api::JsonValue*> read;
  absl::flat_hash_set<const api::JsonValue*> skipped;
  // The members of large mappings.
  std::map<const api::JsonValue*, absl::flat_hash_map<absl::string_view, const api::JsonValue*>>
      indexes;
};

class Field {
 public:
  // Both outlive the field and the fields below it.
  Field(const api::JsonValue& document, Findings* findings) : Field(&document, "", "", findings) {}

  const std::string& key() const { return key_; }
  const std::string& path() const { return path_; }
  // Only for a key that is present.
  const api::JsonValue& value() const { return *value_; }
  explicit operator bool() const { return value_ != nullptr && !value_->is_null(); }
  bool is_text() const { return *this && value_->is_string(); }
  bool is_mapping() const { return *this && value_->is_object(); }

  Field operator[](const std::string& key) const;
  // Whether a mapping has the key, possibly with a null value.
  bool Has(const std::string& key) const { return Find(key) != nullptr; }
  std::vector<Field> Entries() const;
  // The entries that had not been read before.
  std::vector<Field> Unread() const;
  // A single text counts as a list of one.
  std::vector<Field> Items() const;

  // An empty text, as an unset variable leaves it, counts as absent.
  std::string Text(const std::string& otherwise = "") const;
  bool Bool(bool otherwise = false) const;
  std::optional<int32_t> Count() const;
  std::optional<int64_t> Bytes() const { return BytesOf(Text()); }  // "512m", "1.5G"
  std::optional<int64_t> BytesOf(absl::string_view part) const;
  std::optional<int64_t> Millis() const;   // Of a decimal number: "0.5" gives 500.
  std::optional<int32_t> Seconds() const;  // Of a duration such as "1m30s", rounded up.
  std::vector<std::string> Words() const;  // A list, or a command line.

  void Fail(absl::string_view problem) const;
  // Counts what this field expands to towards the project's limits. Returns false, so that the
  // caller stops, once they are passed or any field has failed.
  bool Spend(size_t values, size_t bytes) const;
  void Note(absl::string_view problem) const;  // A warning.
  void Warn(absl::string_view problem) const;  // A warning that covers the keys below.
  // The keys below get no warning.
  void Skip() const { findings_->skipped.insert(value_); }
  // Warns of each key at or below this field that has not been read. Fails for one that looks
  // like a key that isolates.
  void WarnOfUnread() const;

 private:
  Field(const api::JsonValue* value, std::string key, std::string path, Findings* findings)
      : value_(value), key_(std::move(key)), path_(std::move(path)), findings_(findings) {}
  const api::JsonValue* Find(const std::string& key) const;
  Field Child(const api::JsonValue* value, const std::string& key) const;
  std::optional<int64_t> Scaled(absl::string_view number, double factor, const char* wanted) const;

  const api::JsonValue* value_;  // Null if the key is absent.
  std::string key_;
  std::string path_;
  Findings* findings_;
};

}  // namespace skiff::cli::compose
