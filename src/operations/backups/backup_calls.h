// What the functions of skiff/backups.h share with the cluster and the command line.
//
// Threads: any but an event loop.
#pragma once

#include <string>
#include <vector>

#include "operations/backups/backup_manifest.h"
#include "operations/backups/backups.h"
#include "skiff/backups.h"

namespace skiff::operations {

// As Cluster::CreateBackup. `backups` is null without the option.
absl::StatusOr<BackupInfo> CreateBackupNow(Backups* backups);

// Returns the backup `name`, or the newest successful one if that is empty. It then adds a warning
// for each newer one. Errors as in skiff/backups.h.
absl::StatusOr<StoredBackup> ChooseBackup(const std::vector<StoredBackup>& all,
                                          const std::string& name,
                                          std::vector<std::string>* warnings);

// As FindClaimInBackup; a name without a namespace may also be a claim in "default".
absl::StatusOr<BackupVolume> FindClaimByShortName(const BackupManifest& manifest,
                                                  const std::string& claim);

}  // namespace skiff::operations
