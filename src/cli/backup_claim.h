// Finds the volume into which `skiff backup restore-claim` writes.
//
// Threads: one at a time; blocks.
#pragma once

#include <string>

#include "operations/backups/backup_manifest.h"

namespace skiff::cli {

// Returns the volume that the claim of `source` has now, and has one provisioned for a claim that
// waits for its first pod. Asks the cluster of `kubeconfig`, or the one that runs in `data_dir`.
// Without either, returns `source` with a warning. kFailedPrecondition: a pod uses the claim.
absl::StatusOr<operations::BackupVolume> FindClaimTarget(const operations::BackupVolume& source,
                                                         const std::string& data_dir,
                                                         const std::string& kubeconfig);

}  // namespace skiff::cli
