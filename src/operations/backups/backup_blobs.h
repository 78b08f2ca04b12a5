// The blobs in a backup: the files of Jobs, uploads and sandboxes that its snapshot names. They are
// copied as they are stored, so encrypted ones stay encrypted.
//
// Threads: any but an event loop; the calls block.
#pragma once

#include <string>
#include <vector>

#include "operations/backups/backup_writer.h"

namespace skiff::operations {

// Fails only if the destination does. The manifest names each blob that could not be read.
absl::Status StoreBackupBlobs(const BackupJob& job, BackupManifest* manifest);

// Writes and verifies the blobs of a backup below `staging`.
absl::Status StageBackupBlobs(BackupDestination* destination, const BackupManifest& manifest,
                              const std::string& staging);
// Returns what PublishBackupBlobs will create, relative to the data directory.
std::vector<std::string> NewBlobPaths(const std::string& data_dir);
// Moves the staged blobs into the data directory, and marks it as restored. Syncs nothing.
absl::Status PublishBackupBlobs(const std::string& staging, const std::string& data_dir);

}  // namespace skiff::operations
