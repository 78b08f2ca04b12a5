// The operations on a bucket's objects that take several requests or need their response checked.
// Keys include the configured prefix, and are never reused. The errors are those of S3Client::Call.
//
// Threads: those of the client; every call blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "blobs/s3/s3_client.h"
#include "runtime/image/byte_stream.h"

namespace skiff::blobs {

inline constexpr int kMostS3Parts = 10000;

// Stores the object whole or not at all, and holds one part in memory.
absl::Status PutS3Object(S3Client& client, const std::string& key,
                         const runtime::ByteSource& content, size_t part_bytes);
// Returns fewer than `bytes` only at the end of the object. kNotFound.
absl::StatusOr<std::string> ReadS3Object(S3Client& client, const std::string& key, int64_t offset,
                                         size_t bytes);
// OK if there is no such object.
absl::Status DeleteS3Object(S3Client& client, const std::string& key);

struct S3Entry {
  std::string key;
  std::string upload_id;  // Only of an open upload.
  // When the object was written or the upload began, by this machine's clock, if the server says.
  std::optional<absl::Time> time;
};

// Returns the objects whose keys begin with `prefix`, and with a `delimiter` the folders in place
// of their keys. If `truncated` is given, reads only the first page and sets whether there are
// more.
absl::StatusOr<std::vector<S3Entry>> ListS3Objects(S3Client& client, const std::string& prefix,
                                                   const std::string& delimiter = "",
                                                   bool* truncated = nullptr);
// Returns the multipart uploads below `prefix` that were neither completed nor aborted.
absl::StatusOr<std::vector<S3Entry>> ListS3Uploads(S3Client& client, const std::string& prefix);
// OK if there is no such upload.
absl::Status AbortS3Upload(S3Client& client, const std::string& key, const std::string& upload_id);

}  // namespace skiff::blobs
