// What one file of one server has applied. A record is a ConfigMap in kube-system, so snapshots and
// backups hold it, and the other servers can read it.
//
// Threads: any but an event loop's; the functions block on the API.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "operations/manifests/manifest_files.h"

namespace skiff::sdk {
class Objects;
}  // namespace skiff::sdk

namespace skiff::operations::manifests {

inline constexpr char kRecordNamespace[] = "kube-system";

struct FileRecord {
  struct Entry {
    ObjectId id;
    std::string digest;  // Of the document that was last applied; empty before the first time.
  };

  std::string name;  // Of the ConfigMap.
  std::string server;
  std::string file;
  std::string folders;  // DirectoryScan::FoldersAbove the file.
  // The file's objects in their order, followed by those that have left it and await pruning.
  std::vector<Entry> entries;
  std::string stored;  // The ConfigMap as this program last read or wrote it; empty if it is new.
};

// Returns the name of the record's ConfigMap.
std::string RecordName(const std::string& server, const std::string& file);

// Returns the records of all servers.
absl::StatusOr<std::vector<FileRecord>> ListRecords(sdk::Objects* objects);

// Writes the record if it has changed, or deletes it if it has no entries.
absl::Status SaveRecord(sdk::Objects* objects, FileRecord* record);

}  // namespace skiff::operations::manifests
