// Finds and adds the members of a mapping in constant time. JsonValue searches them one by one.
//
// Threads: one at a time.
#pragma once

#include <string>

#include "absl/container/flat_hash_map.h"
#include "api/json_value.h"

namespace skiff::cli::compose {

class MemberIndex {
 public:
  // `mapping` outlives the index, and gets or loses no member except through it.
  explicit MemberIndex(api::JsonValue* mapping) : mapping_(mapping) {
    size_t place = 0;
    for (const auto& entry : mapping->entries()) places_.emplace(entry.first, place++);
  }

  api::JsonValue* Find(const std::string& key) const {
    const auto found = places_.find(key);
    return found == places_.end() ? nullptr : &mapping_->entries()[found->second].second;
  }

  // Adds a null member if there is none.
  api::JsonValue& operator[](const std::string& key) {
    const auto [found, is_new] = places_.emplace(key, mapping_->entries().size());
    if (is_new) mapping_->entries().emplace_back(key, api::JsonValue());
    return mapping_->entries()[found->second].second;
  }

 private:
  api::JsonValue* const mapping_;
  absl::flat_hash_map<std::string, size_t> places_;
};

}  // namespace skiff::cli::compose
