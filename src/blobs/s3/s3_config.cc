#include "blobs/s3/s3_config.h"

#include <cstdlib>
#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/percent_encode.h"
#include "base/read_file.h"
#include "base/status.h"
#include "http/client.h"

namespace skiff::blobs {
namespace {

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

absl::StatusOr<S3Config> ReadS3Fields(const config::Field& s3, int default_part_mib) {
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
  const config::Field part = s3.Member("partSizeMiB");
  if (!absl::SimpleAtoi(part.Text(absl::StrCat(default_part_mib)).value_or(""), &out.part_bytes) ||
      out.part_bytes < 5 || out.part_bytes > 1024) {
    return part.Error("must be a number from 5 to 1024");
  }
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

}  // namespace

absl::StatusOr<S3Config> ReadS3Section(const config::Field& root, const std::string& file,
                                       int default_part_mib) {
  SKIFF_ASSIGN_OR_RETURN(S3Config out, ReadS3Fields(root.Member("s3"), default_part_mib));
  if (std::error_code error; std::filesystem::is_regular_file(file, error)) {
    out.source_file = std::filesystem::absolute(file, error).string();
  }
  return out;
}

}  // namespace skiff::blobs
