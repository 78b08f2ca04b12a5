// The parsed manifests of a directory, and the signs that a file which parses is incomplete.
//
// Threads: one at a time. Update blocks on the disk.
#pragma once

#include <compare>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/json_value.h"
#include "operations/manifests/directory_scan.h"
#include "skiff/types.h"

namespace skiff::operations::manifests {

// Names an object in any version of its kind.
struct ObjectId {
  std::string group;
  std::string kind;
  std::string name_space;  // As the manifest has it, so it may be empty or meaningless.
  std::string name;

  auto operator<=>(const ObjectId&) const = default;
  bool Is(absl::string_view of_group, absl::string_view of_kind) const {
    return group == of_group && kind == of_kind;
  }
  ObjectRef Ref() const;
  std::string ToString() const;
};

// Objects are applied in this order, and pruned in the reverse order. Webhooks come last because
// they reject writes until their servers run.
int ApplyRank(const ObjectId& id);

// Returns "apps" for "apps/v1", and "" for "v1".
std::string GroupOfApiVersion(const std::string& api_version);

struct Document {
  ObjectId id;
  std::string json;
};

struct ManifestFile {
  std::string signature;
  std::string digest;   // Of the text.
  absl::Status status;  // There are no documents unless it is OK.
  std::vector<Document> documents;
  bool ends_with_newline = false;
  bool terminated = false;  // It is JSON or ends with "---", so its last document is complete.
};

// Returns whether `part` could be `whole` with some of its text missing. A string may be cut within
// a line only if `within_line` is set.
bool IsPartOf(const api::JsonValue& part, const api::JsonValue& whole, bool within_line);

class ManifestFiles {
 public:
  explicit ManifestFiles(std::string root) : root_(std::move(root)) {}

  // Reads the changed files that have the same signature in both scans. Other files keep their
  // earlier contents. Returns whether the contents of the directory have changed.
  bool Update(const DirectoryScan& scan, const DirectoryScan& previous);

  const std::map<std::string, ManifestFile>& files() const { return files_; }
  // Whether the last Update has read the current version of every file.
  bool current() const { return current_; }

 private:
  const std::string root_;
  std::map<std::string, ManifestFile> files_;
  bool current_ = false;
};

}  // namespace skiff::operations::manifests
