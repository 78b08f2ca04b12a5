// Restores a backup into a data directory that holds no cluster.
//
// Everything is unpacked and verified in a staging directory before it gets its place. Nothing
// starts on the data directory until the restore is complete (datadir/unfinished_restore.h).
//
// Threads: any, one at a time for a data directory. Blocks.
#pragma once

#include <string>
#include <vector>

#include "operations/backups/backup_manifest.h"

namespace skiff::operations {

struct RestoreOptions {
  std::string data_dir;
  std::string encryption_key_file;
  std::string member;  // The member to become; empty: the one that made the backup.
  std::string node;    // If set, only this node's volumes are restored.
};

struct RestoreResult {
  uint64_t objects = 0;
  int volumes = 0;
  size_t images = 0;
  std::string member;
  std::vector<std::string> warnings;
};

absl::StatusOr<RestoreResult> RestoreBackup(BackupDestination* destination,
                                            const StoredBackup& backup,
                                            const RestoreOptions& options);

// Reads every file of the backup. kDataLoss names the first that is damaged.
absl::Status VerifyBackup(BackupDestination* destination, const BackupManifest& manifest);

}  // namespace skiff::operations
