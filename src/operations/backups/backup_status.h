// The result of a cluster's last backup. It is stored in the ConfigMap
// kube-system/skiff-backup-status, so that every server and the dashboard know it.
//
// Threads: any but an event loop. Save and the functions with a directory block.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operations/backups/backup_manifest.h"
#include "operations/backups/backups.h"

namespace skiff::operations {

struct BackupStatus {
  std::string attempt_time;
  std::string attempt_state;  // That of the backup, or "failed"; empty before the first attempt.
  std::string attempt_message;
  std::map<std::string, int> missing;  // Of the last backup that was written.
  std::string last_backup;             // The name of the last one that succeeded.

  static BackupStatus Load(const BackupSources& sources);
  absl::Status Save(const BackupSources& sources) const;
  void RecordAttempt(const absl::StatusOr<BackupManifest>& made, absl::Time now);
  bool failed() const { return attempt_state == "failed" || attempt_state == "partial"; }
  bool operator==(const BackupStatus&) const = default;
};

// Returns a message if `stored` has neither the backup `name` nor a later successful one of its
// origin, or "".
std::string DescribeAbsentBackup(const std::vector<StoredBackup>& stored, const std::string& name);

// A server records in its own backup directory that a newer backup is elsewhere, so that `verify`
// and `restore` know it without a cluster.
absl::Status RecordNewerBackup(const std::string& directory, const BackupName& name);
std::vector<std::string> ReadNewerBackups(const std::string& directory);

}  // namespace skiff::operations
