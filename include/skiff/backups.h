// Backups of a cluster's objects, claims and loaded images, as `skiff backup` handles them.
//
//   options.backup_config = "backup.yaml";
//   auto made = cluster->CreateBackup();
//   // Later, without a cluster:
//   auto restored = skiff::RestoreBackup({.config = "backup.yaml"}, "", {.data_dir = "new"});
//
// Threads: any. The functions block on the disk or on S3.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/types.h"

namespace skiff {

class Cluster;

// Where backups are stored. Exactly one field is set.
struct BackupLocation {
  std::string config = {};     // A file as for ClusterOptions::backup_config.
  std::string directory = {};  // A directory that holds backups.
};

struct BackupClaim {
  std::string claim;  // NAMESPACE/NAME, or the volume's name if it has no claim.
  std::string node;
  // "copied"; "empty": it is restored empty; "skipped": a backup cannot hold it; "failed".
  std::string state;
};

struct BackupInfo {
  std::string name;
  absl::Time time;  // When it began.
  // "complete"; "incomplete": it lacks what `warnings` names; "partial": it lacks what `errors`
  // names, because a step failed. "unfinished" and "damaged" ones cannot be restored.
  std::string state;
  int64_t bytes = 0;
  std::vector<BackupClaim> claims;
  std::vector<std::string> errors;  // Of a damaged backup, also the damage.
  std::vector<std::string> warnings;
  // How many things it lacks, by "volume", "image", "blob" or "hook". Empty if it is complete.
  std::map<std::string, int> missing;
  // Images that workloads use, and that must be pulled or loaded again after a restore.
  std::vector<std::string> missing_images;
};

struct BackupRestoreOptions {
  std::string data_dir = {};             // Required. It must not hold a cluster.
  std::string encryption_key_file = {};  // The cluster's, if it encrypts Secrets.
  std::string member = {};               // The member to become. Empty: the backup's.
  std::string node = {};                 // If set, only the claims of this node are restored.
};

struct RestoredBackup {
  BackupInfo backup;  // What the backup lacks was not restored either.
  uint64_t objects = 0;
  int claims = 0;
  int images = 0;
  std::string member;  // Open the data directory with this name; empty without members.
  std::vector<std::string> warnings;  // Such as the claims of other nodes.
};

struct RestoredBackupClaim {
  BackupInfo backup;
  std::string path;  // Where the files are now.
  std::string
      old_files;  // Where the former ones were moved; the caller deletes them. May be empty.
  std::vector<std::string> warnings;
};

// Returns the backups, the oldest first. kInvalidArgument: `location` or its file. kNotFound: the
// file or `location.directory` does not exist. kUnavailable: S3 does not answer.
SKIFF_EXPORT absl::StatusOr<std::vector<BackupInfo>> ListBackups(const BackupLocation& location);

// The functions below take a backup's name; empty means the newest complete or incomplete one.
// Besides the errors of ListBackups, kNotFound: there is no such backup. kDataLoss: it is damaged
// or unfinished. kFailedPrecondition: the name is empty, and the backups are of several clusters.

// Reads every file of a backup and compares its checksum. kFailedPrecondition also if the name is
// empty and the location records that a newer backup is on another server.
SKIFF_EXPORT absl::StatusOr<BackupInfo> VerifyBackup(const BackupLocation& location,
                                                     const std::string& name = "");

// Restores a backup into a data directory, which Cluster::Open can then open. After a failure the
// directory does not start until a restore has succeeded. kFailedPrecondition: it is in use or
// holds a cluster.
SKIFF_EXPORT absl::StatusOr<RestoredBackup> RestoreBackup(const BackupLocation& location,
                                                          const std::string& name,
                                                          const BackupRestoreOptions& options);

// Unpacks the files of one claim, "[NAMESPACE/]NAME" or its volume's name, into `directory`, which
// must not exist. kNotFound also if the backup does not have the claim's files.
SKIFF_EXPORT absl::StatusOr<RestoredBackupClaim> ExtractBackupClaim(const BackupLocation& location,
                                                                    const std::string& name,
                                                                    const std::string& claim,
                                                                    const std::string& directory);

// Replaces the files of that claim in an open, embedded cluster. The claim must exist, and gets a
// volume if it has none. kFailedPrecondition: a pod uses it, or its node is in another process.
SKIFF_EXPORT absl::StatusOr<RestoredBackupClaim> RestoreBackupClaim(const BackupLocation& location,
                                                                    const std::string& name,
                                                                    const std::string& claim,
                                                                    Cluster& cluster);

}  // namespace skiff
