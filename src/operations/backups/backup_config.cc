#include "operations/backups/backup_config.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/clock.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"

namespace skiff::operations {
namespace {

absl::StatusOr<size_t> BackupNumber(const config::Field& field, const char* fallback, size_t least,
                                    size_t most) {
  size_t value = 0;
  if (absl::SimpleAtoi(field.Text(fallback).value_or(""), &value) && value >= least &&
      value <= most) {
    return value;
  }
  return field.Error(absl::StrCat("must be a number from ", least, " to ", most));
}

absl::StatusOr<BackupConfig> ParseBackupConfig(const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue json, config::ReadDocument(path));
  const config::Field root(&json, "");
  SKIFF_RETURN_IF_ERROR(
      root.CheckKeys({"schedule", "timeZone", "keep", "images", "directory", "mountPoint", "s3"}));
  BackupConfig out;
  if (root.Member("timeZone").present()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string zone, root.Member("timeZone").Text());
    SKIFF_ASSIGN_OR_RETURN(out.zone, api::FindTimeZone(zone));
  }
  if (const config::Field field = root.Member("schedule"); field.present()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, field.Text());
    const auto schedule = api::CronSchedule::Parse(text);
    SKIFF_RETURN_IF_ERROR(Annotate(schedule.status(), "schedule"));
    if (schedule->Next(SystemClock().Now(), out.zone) == absl::InfiniteFuture()) {
      return field.Error("is never due");
    }
    out.schedule = *schedule;
  }
  SKIFF_ASSIGN_OR_RETURN(out.keep, BackupNumber(root.Member("keep"), "7", 1, 10000));
  SKIFF_ASSIGN_OR_RETURN(out.images, root.Member("images").Flag(true));
  if (root.Member("directory").present() == root.Member("s3").present()) {
    return root.Error("needs exactly one of directory and s3");
  }
  if (root.Member("s3").present()) {
    SKIFF_ASSIGN_OR_RETURN(out.s3, blobs::ReadS3Section(root, path));
  } else {
    SKIFF_ASSIGN_OR_RETURN(out.directory, root.Member("directory").Path());
  }
  if (const config::Field field = root.Member("mountPoint"); field.present()) {
    SKIFF_ASSIGN_OR_RETURN(out.mount_point, field.Path());
    if (out.directory.empty() || !IsAtOrBelow(out.directory, out.mount_point)) {
      return field.Error("must be the path of directory or of one of its parents");
    }
  }
  return out;
}

}  // namespace

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  return directory.starts_with('/') &&
         (path + "/").starts_with(absl::StrCat(absl::StripSuffix(directory, "/"), "/"));
}

absl::StatusOr<BackupConfig> ReadBackupConfig(const std::string& path) {
  absl::StatusOr<BackupConfig> config = ParseBackupConfig(path);
  SKIFF_RETURN_IF_ERROR(Annotate(config.status(), "backup configuration " + path));
  return config;
}

}  // namespace skiff::operations
