// Writes the files of one backup, and records their sizes and checksums in its manifest.
//
// Threads: one at a time, and not the sources' loop. Calls block.
#pragma once

#include <string>

#include "operations/backups/backup_writer.h"

namespace skiff::operations {

class BackupFiles {
 public:
  // Both outlive this object.
  BackupFiles(const BackupJob& job, BackupManifest* manifest) : job_(job), manifest_(manifest) {}

  absl::Status Store(const std::string& file, const runtime::ByteSource& content);
  // Compresses and stores `tar`, unless it is empty. Fails only if the destination does; a failure
  // of `tar` is stored in `*unreadable`.
  absl::Status StoreTar(const std::string& file, const runtime::ByteSource& tar,
                        absl::Status* unreadable);

 private:
  const BackupJob& job_;
  BackupManifest* const manifest_;
};

runtime::ByteSource BackupTextSource(std::string text);

// Reads a volume or an image layer from a node; see node/containers/container_export.h.
// kUnimplemented: the node's release has no backups.
runtime::ByteSource ExportFromNode(const BackupJob& job, const std::string& node, const char* what,
                                   const std::string& name);

}  // namespace skiff::operations
