// An object store that all servers share, in place of their data directories.
//
// Threads: any, also several at once; every call blocks. A cancellation may be null.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "http/client.h"

namespace skiff::blobs {

struct BucketObject {
  std::string key;
  absl::Time modified;  // By this machine's clock.
};

// Keys are relative to the configured prefix, and are never reused. kUnavailable: the server did
// not answer in time.
class Bucket {
 public:
  virtual ~Bucket() = default;

  // Stores the file `fd` from its beginning, whole and durably or not at all. Memory use does not
  // depend on `size`.
  virtual absl::Status Put(const std::string& key, int fd, int64_t size,
                           http::Cancellation* cancellation) = 0;
  // Returns fewer than `bytes` only at the end of the object. kNotFound.
  virtual absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes,
                                           http::Cancellation* cancellation) = 0;
  virtual absl::StatusOr<std::vector<BucketObject>> List(const std::string& prefix,
                                                         http::Cancellation* cancellation) = 0;
  // OK if there is no such object.
  virtual absl::Status Remove(const std::string& key, http::Cancellation* cancellation) = 0;
  // Discards what the Puts of killed servers have left below `prefix`, if they began before `time`.
  virtual absl::Status AbortUploadsBefore(const std::string& prefix, absl::Time time,
                                          http::Cancellation* cancellation) = 0;
};

// Reads the file of ClusterOptions::blob_config, and sends no request. Errors name the file and the
// field.
absl::StatusOr<std::unique_ptr<Bucket>> OpenBucket(const std::string& config_file);

}  // namespace skiff::blobs
