// Where backups are stored: a directory or an S3 bucket. Each backup is a folder of files, and a
// key is "BACKUP/FILE".
//
// Threads: one at a time; every call blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "http/client.h"
#include "operations/backups/backup_config.h"
#include "runtime/image/byte_stream.h"

namespace skiff::operations {

class BackupDestination {
 public:
  using Folders = std::map<std::string, std::set<std::string>>;

  virtual ~BackupDestination() = default;
  // Stores the file whole and durably, or not at all. Memory use does not depend on its size.
  virtual absl::Status Put(const std::string& key, const runtime::ByteSource& content) = 0;
  // Returns fewer than `bytes` only at the end of the file. kNotFound.
  virtual absl::StatusOr<std::string> Read(const std::string& key, int64_t offset,
                                           size_t bytes) = 0;
  // Returns the folders that are named like backups, with their files.
  virtual absl::StatusOr<Folders> List() = 0;
  // Deletes the manifest first, so that an interrupted deletion leaves nothing that looks whole.
  virtual absl::Status Remove(const std::string& backup) = 0;
};

// `cancellation` may be null, and otherwise outlives the destination.
std::unique_ptr<BackupDestination> OpenBackupDestination(const BackupConfig& config,
                                                         http::Cancellation* cancellation);
std::unique_ptr<BackupDestination> OpenS3Destination(blobs::S3Config config,
                                                     http::Cancellation* cancellation);

}  // namespace skiff::operations
