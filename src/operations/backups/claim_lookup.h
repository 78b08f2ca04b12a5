// Finds the volume that a claim of a backup has in a running cluster.
//
// Threads: any; blocks.
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "operations/backups/backup_manifest.h"

namespace skiff::operations {

// A request for objects of the core API group.
struct ClaimRequest {
  std::string resource;
  std::string name_space = {};
  std::string name = {};         // Empty: a list.
  std::string merge_patch = {};  // Empty: a read.
};
// Returns the response's JSON.
using ClaimCaller = absl::FunctionRef<absl::StatusOr<std::string>(const ClaimRequest&)>;

// A claim without a volume gets one on a node of `data_dir`. kNotFound: the cluster has no such
// claim. kFailedPrecondition: a pod uses it, or its volume is not a local-path volume.
absl::StatusOr<BackupVolume> FindClaimVolume(const BackupVolume& source,
                                             const std::string& data_dir, ClaimCaller call);

}  // namespace skiff::operations
