// Notices that the disk of a backup directory is not mounted. Its mount point is known from the
// configuration, from /etc/fstab, from systemd's mount units, or from an earlier check, which
// records it in the data directory.
//
// Threads: one at a time; blocks on the disk.
#pragma once

#include <string>

#include "operations/backups/backup_config.h"

namespace skiff::operations {

class DestinationMount {
 public:
  DestinationMount(const BackupConfig& config, const std::string& home)
      : directory_(config.directory),
        configured_(config.mount_point),
        home_(home),
        record_(home + "/backup-mount") {}

  // kFailedPrecondition: the disk is not mounted. Always OK for S3.
  absl::Status Check();
  // Returns a warning if the directory seems to be in a mount point that was never mounted, or "".
  std::string Warning() const;

 private:
  absl::Status RequireMounted(const std::string& mount_point, const std::string& remedy) const;
  bool IsOnLocalDisk() const;

  const std::string directory_;
  const std::string configured_;
  const std::string home_;
  const std::string record_;
  std::string unsaved_;  // The record, while a full disk keeps it from being written.
};

}  // namespace skiff::operations
