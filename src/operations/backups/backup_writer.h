// Writes one backup: the snapshot, the CA, the blobs, the loaded images, and the volumes between
// their hooks.
//
// Threads: any but an event loop; blocks.
#pragma once

#include <string>

#include "operations/backups/backup_manifest.h"
#include "operations/backups/backups.h"
#include "store/store.h"

namespace skiff::operations {

struct BackupJob {
  const BackupSources& sources;
  const store::Snapshot& state;
  BackupDestination* destination;
  http::Cancellation* cancellation;
  std::string home;
  BackupName id;
  bool images;
  std::string warning;  // For the manifest; may be empty.
  // Keeps the blobs of `state` from being deleted. The writer resets it once it has them.
  std::shared_ptr<void>* blob_pause;
};

// A volume that cannot be read, or a failed hook, is an entry of the manifest's `errors`. After an
// error of this function the backup has no manifest, and the caller removes its files.
absl::StatusOr<BackupManifest> WriteBackup(const BackupJob& job);

}  // namespace skiff::operations
