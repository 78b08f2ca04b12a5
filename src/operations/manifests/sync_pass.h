// One reconciliation of the cluster with a server's manifest files. It keeps no state between
// passes, because the records in the cluster (file_record.h) say what has been applied.
//
// An object is in its file's record before it is created, and leaves the record after it is
// deleted, so a crash at any point loses track of nothing.
//
// Threads: one that is not an event loop's; all calls block on the API.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "operations/manifests/file_record.h"
#include "operations/manifests/object_applier.h"
#include "operations/manifests/reporter.h"

namespace skiff::operations::manifests {

class SyncPass {
 public:
  // All of it outlives the pass.
  struct Inputs {
    sdk::Objects* objects;
    ObjectApplier* applier;
    Reporter* reporter;
    const std::string& server;
    const DirectoryScan& scan;
    const std::map<std::string, ManifestFile>& files;
    std::function<bool(const std::string& server)> has_left;
    std::function<bool()> stopping;
  };

  explicit SyncPass(Inputs inputs) : in_(std::move(inputs)) {}

  // Applies new and changed documents, and creates missing objects. An error means that the pass
  // could not run; the failures of single files are in problems().
  absl::Status Apply();
  // After Apply: whether objects have left their files, and every file could be read.
  bool CanPrune() const { return all_read_ && !leftovers_.empty(); }
  // Deletes those objects. Call it only when the directory has stopped changing.
  void Prune();

  const Problems& problems() const { return problems_; }

 private:
  struct Step {
    FileRecord* record;
    size_t index;  // Of the document, and of its entry in the record.
    const Document* document;
  };
  struct Leftover {
    std::string record;
    ObjectId id;
  };

  absl::Status ReadRecords();
  absl::Status ResolveScopes();
  ObjectId Key(const ObjectId& id) const;
  absl::Status CheckComplete(const ManifestFile& file, const FileRecord& record) const;
  void Plan(const ManifestFile& file, FileRecord* record);
  void DropMovedEntries();
  absl::Status ApplyDocument(const Step& step);
  absl::Status ApplyToJob(const Step& step, const api::JsonValue& wanted,
                          const api::ObjectPtr& live);
  absl::Status DeleteReplacedJob(const Step& step, const api::JsonValue& wanted,
                                 const api::Object& live);
  void CheckDirectoryComplete();
  std::vector<Leftover> Leftovers() const;
  absl::Status PruneObject(const std::string& file, const ObjectId& id,
                           const std::set<ObjectId>& declared);
  void SaveRecords();
  void Fail(const std::string& file, const char* reason, absl::string_view message);

  const Inputs in_;
  std::map<std::string, FileRecord> records_;  // This server's, by their names.
  std::vector<FileRecord> others_;             // Those of the other current servers.
  std::set<std::pair<std::string, std::string>> cluster_wide_;  // Groups and kinds.
  std::set<ObjectId> declared_;                                 // By this server's files.
  std::map<ObjectId, std::string> applied_here_;                // Digests, from all of `records_`.
  std::set<std::string> applied_elsewhere_;                     // Digests, from `others_`.
  // The first declaration of each object. Its document is null if the file cannot be read.
  std::map<ObjectId, Step> first_;
  std::vector<Step> steps_;
  std::vector<Leftover> leftovers_;
  bool all_read_ = true;
  Problems problems_;
};

}  // namespace skiff::operations::manifests
