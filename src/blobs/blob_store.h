// How clients and nodes reach the cluster's blobs: directly in a server's process, or over HTTPS.
//
// Threads: a store from any, also several at once; a writer or reader from one at a time. Every
// call blocks. Writers and readers keep their store alive, and fail once its cluster has closed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::blobs {

inline constexpr int64_t kUnknownSize = -1;
inline constexpr absl::Duration kLeaseDuration = absl::Minutes(2);

// Is called between the steps of a long wait. An error ends the wait with that error. May be empty.
using Heartbeat = std::function<absl::Status()>;

// Bytes with random access.
class BlobReader {
 public:
  virtual ~BlobReader() = default;

  virtual int64_t size() const = 0;
  // Returns at least one byte at `offset`, which is below size(), valid until the next call.
  // `wanted` says how much the caller expects to read from there; the result may have any length.
  virtual absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t wanted) = 0;
  // The path of a file on this machine that is known to have the blob's digest, or "". The caller
  // may link it, and change its owner and mode, but never its content.
  virtual std::string verified_file() const { return ""; }
};

// A new blob, which is kept for kLeaseDuration unless an object names it.
struct LeasedBlob {
  std::string id;
  std::string lease;
};

// Destroying it before Finish has succeeded discards what was written.
class BlobWriter {
 public:
  virtual ~BlobWriter() = default;

  // kResourceExhausted: the quota or the disk. kAborted: the server has lost the upload, and a new
  // one may succeed.
  virtual absl::Status Write(absl::string_view data) = 0;
  // Returns once the blob survives the loss of this server. The errors are those of Write.
  virtual absl::StatusOr<LeasedBlob> Finish() = 0;
};

class BlobStore {
 public:
  virtual ~BlobStore() = default;

  // Returns whether every node can fetch blobs. kUnimplemented: the cluster cannot store any, and
  // why.
  virtual absl::StatusOr<bool> AllNodesReadBlobs(const std::string& name_space) = 0;
  // `size` is the expected one, or kUnknownSize. kResourceExhausted: the blob would not fit.
  // kUnimplemented: as above.
  virtual absl::StatusOr<std::unique_ptr<BlobWriter>> Create(const std::string& name_space,
                                                             int64_t size, Heartbeat heartbeat) = 0;
  // kNotFound, which a remote store reports from ReadAt instead.
  virtual absl::StatusOr<std::unique_ptr<BlobReader>> Open(const std::string& name_space,
                                                           const std::string& id,
                                                           Heartbeat heartbeat) = 0;
  // kNotFound: the lease has expired.
  virtual absl::Status Renew(const std::string& name_space, const std::string& lease) = 0;
  // OK if it has expired.
  virtual absl::Status Release(const std::string& name_space, const std::string& lease) = 0;
  // Returns those of `ids` that an object of the namespace names. For nodes.
  virtual absl::StatusOr<std::vector<std::string>> StillNamed(
      const std::string& name_space, const std::vector<std::string>& ids) = 0;
};

}  // namespace skiff::blobs
