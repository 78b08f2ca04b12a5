// The file of ClusterOptions::backup_config.
//
// Threads: any; reading blocks on the disk.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/cron.h"
#include "blobs/s3/s3_config.h"

namespace skiff::operations {

struct BackupConfig {
  std::optional<api::CronSchedule> schedule;
  absl::TimeZone zone = absl::UTCTimeZone();
  size_t keep = 0;
  bool images = true;
  std::string directory;    // Empty if the destination is `s3`.
  std::string mount_point;  // At or above `directory`; may be empty.
  blobs::S3Config s3;
};

// Compares two paths as text. False if `directory` is not absolute.
bool IsAtOrBelow(const std::string& path, const std::string& directory);

// Errors name the file and the field.
absl::StatusOr<BackupConfig> ReadBackupConfig(const std::string& path);

}  // namespace skiff::operations
