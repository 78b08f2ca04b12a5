// The garbage collector's map from the UID of an object to its key. It has an entry for every
// object of the cluster, so each entry is a single string.
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace skiff::controllers {

class UidIndex {
 public:
  // `uid` contains no line break, as the API server assigns it. `key` is not empty.
  void Set(absl::string_view uid, absl::string_view key) {
    Erase(uid);
    entries_.insert({absl::StrCat(uid, "\n", key)});
  }
  void Erase(absl::string_view uid) { entries_.erase(uid); }
  // Returns the key, or an empty string if the UID is unknown.
  std::string Find(absl::string_view uid) const {
    const auto found = entries_.find(uid);
    return found == entries_.end() ? "" : found->text.substr(uid.size() + 1);
  }

 private:
  struct Entry {
    std::string text;  // The UID, a line break, and the key.
  };
  static absl::string_view UidOf(absl::string_view uid) { return uid; }
  static absl::string_view UidOf(const Entry& entry) {
    return absl::string_view(entry.text).substr(0, entry.text.find('\n'));
  }
  struct Hash {
    using is_transparent = void;
    size_t operator()(const auto& one) const { return absl::Hash<absl::string_view>()(UidOf(one)); }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const { return UidOf(a) == UidOf(b); }
  };

  absl::flat_hash_set<Entry, Hash, Equal> entries_;
};

}  // namespace skiff::controllers
