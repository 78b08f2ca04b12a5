// Restores the files of one claim from a backup. The cluster may be running.
//
// Threads: any; blocks.
#pragma once

#include <string>
#include <vector>

#include "operations/backups/backup_manifest.h"

namespace skiff::operations {

struct RestoredClaim {
  std::string path;
  std::string old_files;  // Where the former content is now; empty if there was none.
  std::vector<std::string> warnings;
};

// Returns the volume of the claim NAMESPACE/NAME, or the volume of that name. kNotFound: the backup
// does not have its files. kFailedPrecondition: several volumes have had the claim's name.
absl::StatusOr<BackupVolume> FindClaimInBackup(const BackupManifest& manifest,
                                               const std::string& claim);

// Replaces the files of `target`, a volume of a node in `data_dir`, with those of `source`, once
// they are unpacked whole. kFailedPrecondition: a pod has mounted the volume, or its node is
// elsewhere.
absl::StatusOr<RestoredClaim> RestoreClaim(BackupDestination* destination,
                                           const BackupManifest& manifest,
                                           const BackupVolume& source, const BackupVolume& target,
                                           const std::string& data_dir);

// Unpacks a volume into `directory`, which must not exist.
absl::StatusOr<RestoredClaim> ExtractClaim(BackupDestination* destination,
                                           const BackupManifest& manifest,
                                           const BackupVolume& source,
                                           const std::string& directory);

}  // namespace skiff::operations
