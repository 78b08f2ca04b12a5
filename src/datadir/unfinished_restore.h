// The record of a `skiff backup restore` that has begun in a data directory. It is the file
// DIR/backup.restoring/unfinished, and lists what the restore has put into place. No server or
// worker starts while it exists, so all of that can be deleted again.
//
// Threads: any; calls block. Only the holder of a StoppedDataDir changes the record.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace skiff::datadir {

class UnfinishedRestore {
 public:
  explicit UnfinishedRestore(const std::string& data_dir);

  bool exists() const;
  // A directory for the restore's temporary files.
  const std::string& staging() const { return staging_; }
  // Where a sized volume is mounted while it is filled. A killed restore leaves it mounted.
  std::string mount_point() const { return staging_ + "/mount"; }
  void Unmount() const;

  absl::Status Begin() const;
  // Call it once, before any of the paths is created. They are relative to the data directory.
  absl::Status WillCreate(const std::vector<std::string>& paths) const;
  // Deletes those paths and the temporary files, if there are any. The record stays.
  absl::Status Undo() const;
  absl::Status Finish() const;

 private:
  absl::Status Write(const std::string& text) const;
  absl::Status RemoveTemporaryFiles() const;

  const std::string dir_;
  const std::string staging_;
  const std::string record_;
};

}  // namespace skiff::datadir
