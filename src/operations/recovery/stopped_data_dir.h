// A data directory that no process uses, for the commands that repair or remove a cluster. While
// this exists, no server or worker can open the directory.
//
// Threads: one at a time, in a process that has no cluster open. Calls block.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "skiff/cluster.h"

namespace skiff::operations {

class StoppedDataDir {
 public:
  // The directory need not exist. kFailedPrecondition: a cluster or a worker runs on it.
  static absl::StatusOr<StoppedDataDir> Lock(const std::string& data_dir);

  // Kills the pods, and removes their cgroups, mounts and network. Returns the number of pods.
  absl::StatusOr<int> RemovePods() const;

  // Deletes Skiff's files, volumes included, and then the directory if it is empty. Returns the
  // names that remain. kFailedPrecondition: it has files, but is not a data directory.
  absl::StatusOr<std::vector<std::string>> DeleteData() const;

  // Moves a member's store and identity aside, so that it can join with a new token. Volumes,
  // images and pods stay. Returns the directory that has the old files.
  absl::StatusOr<std::string> ClearMember() const;

  struct Replaced {
    SnapshotInfo snapshot;
    std::string old_files;  // The directory that has the previous store; empty if there was none.
  };
  // Replaces the store by a snapshot, and keeps everything else. A member becomes the only one of
  // a new Raft cluster with the same CA. The empty fields of `member` keep their values.
  absl::StatusOr<Replaced> Restore(const std::string& snapshot, MemberOptions member) const;

 private:
  StoppedDataDir() = default;
  absl::StatusOr<std::string> SetAside(const std::vector<std::string>& names) const;

  std::string path_;  // As the nodes spell it.
  std::vector<UniqueFd> locks_;
};

// The file from which a cluster without members derives the origin of its backups.
inline std::string BackupOriginFileOf(const std::string& dir) { return dir + "/backup-origin"; }

// kFailedPrecondition: the store's directory in `dir` cannot be replaced by a rename.
absl::Status CheckStoreIsInside(const std::string& dir);

// kFailedPrecondition: a new, empty cluster would start in `dir`, which has the volumes of another
// or has been cleared for a join.
absl::Status CheckStoreNotLost(const std::string& dir, const std::optional<MemberOptions>& member);

}  // namespace skiff::operations
