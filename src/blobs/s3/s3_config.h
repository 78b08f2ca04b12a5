// The section `s3` of a configuration file, which backups and blobs share.
//
// Threads: any; reading blocks on the disk.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "config/field.h"

namespace skiff::blobs {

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

// Reads the member `s3` of `root`, which is the document of `file`. Errors name the field.
absl::StatusOr<S3Config> ReadS3Section(const config::Field& root, const std::string& file,
                                       int default_part_mib = 16);

}  // namespace skiff::blobs
