#include "operations/backups/backup_config.h"

#include <cstdlib>
#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/clock.h"
#include "base/percent_encode.h"
#include "base/read_file.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"
#include "http/client.h"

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

// Reads a profile of a file in the format of ~/.aws/credentials.
absl::Status ReadS3CredentialsFile(const config::Field& s3, S3Config* out) {
  const config::Field field = s3.Member("credentialsFile");
  if (s3.Member("accessKeyID").present()) return field.Error("cannot be used with accessKeyID");
  SKIFF_ASSIGN_OR_RETURN(const std::string path, field.Path());
  SKIFF_ASSIGN_OR_RETURN(const std::string profile, s3.Member("profile").Text("default"));
  SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadFileContents(path));
  bool selected = false;
  for (absl::string_view line : absl::StrSplit(absl::StripPrefix(text, "\xEF\xBB\xBF"), '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      selected = absl::StripAsciiWhitespace(line.substr(0, line.find(']'))) == profile;
    }
    const size_t equals = line.find('=');
    if (!selected || equals == line.npos) continue;
    const std::string name =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals)));
    const std::string value(absl::StripAsciiWhitespace(line.substr(equals + 1)));
    if (name == "aws_access_key_id") out->access_key_id = value;
    if (name == "aws_secret_access_key") out->secret_access_key = value;
    if (name == "aws_session_token") out->session_token = value;
  }
  if (!out->access_key_id.empty() && !out->secret_access_key.empty()) return absl::OkStatus();
  return field.Error(
      absl::StrCat("needs aws_access_key_id and aws_secret_access_key under [", profile, "]"));
}

absl::Status ReadS3Credentials(const config::Field& s3, S3Config* out) {
  if (s3.Member("credentialsFile").present()) return ReadS3CredentialsFile(s3, out);
  if (s3.Member("profile").present()) return s3.Member("profile").Error("needs credentialsFile");
  const bool in_file = s3.Member("accessKeyID").present();
  const auto read = [&](const char* name, const char* variable) {
    const char* const value = in_file ? nullptr : std::getenv(variable);
    return s3.Member(name).Text(value == nullptr ? "" : value);
  };
  SKIFF_ASSIGN_OR_RETURN(out->access_key_id, read("accessKeyID", "AWS_ACCESS_KEY_ID"));
  SKIFF_ASSIGN_OR_RETURN(out->secret_access_key, read("secretAccessKey", "AWS_SECRET_ACCESS_KEY"));
  SKIFF_ASSIGN_OR_RETURN(out->session_token, read("sessionToken", "AWS_SESSION_TOKEN"));
  if (!out->access_key_id.empty() && !out->secret_access_key.empty()) return absl::OkStatus();
  return s3.Error(
      "needs accessKeyID and secretAccessKey, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
      "credentialsFile");
}

absl::StatusOr<S3Config> ReadS3Config(const config::Field& s3) {
  SKIFF_RETURN_IF_ERROR(s3.CheckKeys({"endpoint", "bucket", "prefix", "region", "accessKeyID",
                                      "secretAccessKey", "sessionToken", "credentialsFile",
                                      "profile", "caFile", "virtualHostedStyle", "partSizeMiB"}));
  S3Config out;
  SKIFF_ASSIGN_OR_RETURN(const std::string endpoint, s3.Member("endpoint").Text());
  out.endpoint = std::string(absl::StripSuffix(endpoint, "/"));
  absl::string_view host = out.endpoint;
  if (!(absl::ConsumePrefix(&host, "https://") || absl::ConsumePrefix(&host, "http://")) ||
      PercentEncode(host, "-_.:[]") != host || !http::OriginOf(out.endpoint).ok()) {
    return s3.Member("endpoint").Error("must be https://HOST[:PORT] or http://HOST[:PORT]");
  }
  SKIFF_ASSIGN_OR_RETURN(out.bucket, s3.Member("bucket").Text());
  if (out.bucket.empty() || PercentEncode(out.bucket, "-._") != out.bucket) {
    return s3.Member("bucket").Error("must be the name of a bucket");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string prefix, s3.Member("prefix").Text());
  for (const absl::string_view part : absl::StrSplit(prefix, '/', absl::SkipEmpty())) {
    if (PercentEncode(part, "-._") != part || part == "." || part == "..") {
      return s3.Member("prefix").Error("must be folder names of letters, digits, -, _ and .");
    }
    absl::StrAppend(&out.prefix, part, "/");
  }
  SKIFF_ASSIGN_OR_RETURN(out.region, s3.Member("region").Text("us-east-1"));
  SKIFF_ASSIGN_OR_RETURN(out.virtual_hosted, s3.Member("virtualHostedStyle").Flag(false));
  SKIFF_ASSIGN_OR_RETURN(out.part_bytes, BackupNumber(s3.Member("partSizeMiB"), "16", 5, 1024));
  out.part_bytes <<= 20;
  if (s3.Member("caFile").present()) {
    SKIFF_ASSIGN_OR_RETURN(const std::string file, s3.Member("caFile").Path());
    SKIFF_ASSIGN_OR_RETURN(out.ca_pem, ReadFileContents(file));
    if (out.ca_pem.find("-----BEGIN ") == std::string::npos) {
      return s3.Member("caFile").Error("must name a file with a PEM certificate");
    }
  }
  SKIFF_RETURN_IF_ERROR(ReadS3Credentials(s3, &out));
  return out;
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
    SKIFF_ASSIGN_OR_RETURN(out.s3, ReadS3Config(root.Member("s3")));
    if (std::error_code error; std::filesystem::is_regular_file(path, error)) {
      out.s3.source_file = std::filesystem::absolute(path, error).string();
    }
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
