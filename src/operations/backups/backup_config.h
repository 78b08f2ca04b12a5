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

namespace skiff::operations {

struct S3Config {
  std::string endpoint;  // SCHEME://HOST[:PORT]
  std::string bucket;
  std::string prefix;  // Empty, or ends with a slash.
  std::string region;
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  // The configuration file, which is read again for renewed credentials. Empty if it is a pipe.
  std::string source_file;
  std::string ca_pem;
  bool virtual_hosted = false;
  size_t part_bytes = 0;
};

struct BackupConfig {
  std::optional<api::CronSchedule> schedule;
  absl::TimeZone zone = absl::UTCTimeZone();
  size_t keep = 0;
  bool images = true;
  std::string directory;    // Empty if the destination is `s3`.
  std::string mount_point;  // At or above `directory`; may be empty.
  S3Config s3;
};

// Compares two paths as text. False if `directory` is not absolute.
bool IsAtOrBelow(const std::string& path, const std::string& directory);

// Errors name the file and the field.
absl::StatusOr<BackupConfig> ReadBackupConfig(const std::string& path);

}  // namespace skiff::operations
