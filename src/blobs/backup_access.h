// What backups need from a server's blobs.
//
// Threads: any; the calls block.
#pragma once

#include <memory>
#include <string>

#include "blobs/blob_store.h"

namespace skiff::blobs {

// Below a data directory: the blobs, each under its key,
inline constexpr char kObjectsDir[] = "/blobs/objects";
// and an empty file with which a restore keeps the new cluster out of the old one's S3 objects.
inline constexpr char kRestoredMarker[] = "/blobs/restored";

// Creates kRestoredMarker durably, before a restore writes the store.
absl::Status MarkRestored(const std::string& data_dir);

// A blob as it is stored, and so possibly encrypted with a key that a Secret holds.
struct ExportedBlob {
  std::string key;  // "NAMESPACE/NAME", of the characters [a-z0-9.-].
  std::unique_ptr<BlobReader> content;
};

class BackupAccess {
 public:
  virtual ~BackupAccess() = default;

  // This server deletes no blob until the result is destroyed.
  virtual std::shared_ptr<void> PauseDeletion() = 0;
  // Reads from this server, the bucket or another member. kNotFound: none of them has the blob.
  virtual absl::StatusOr<ExportedBlob> Export(const std::string& name_space,
                                              const std::string& id) = 0;
};

}  // namespace skiff::blobs
