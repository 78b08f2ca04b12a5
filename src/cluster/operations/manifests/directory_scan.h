// Lists the manifests and image archives below a directory, and reads a file only when no program
// is writing it.
//
// Threads: any. The functions block on the disk.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace skiff::cluster::manifests {

// All paths are relative to the scanned directory, whose own path is ".".
struct DirectoryScan {
  struct Folder {
    std::string identity;  // The file system and inode, which differ once it is unmounted.
    bool empty = true;
    bool operator==(const Folder&) const = default;
  };

  // The values are signatures, which change whenever the file is written or replaced.
  std::map<std::string, std::string> manifests;
  std::map<std::string, std::string> archives;
  std::map<std::string, Folder> folders;
  std::map<std::string, std::string> errors;  // Of paths that cannot be examined.

  bool operator==(const DirectoryScan&) const = default;

  // Returns the identities of the existing folders above `path`.
  std::string FoldersAbove(const std::string& path) const;
  // Returns whether the missing file `path` may be on a file system that is not mounted: the
  // nearest folder above it is empty, and is not in `known`, an earlier result of FoldersAbove.
  bool MayBeUnmounted(const std::string& path, const std::string& known) const;
};

// Follows symbolic links, and skips names that begin with "." or "#".
DirectoryScan ScanDirectory(const std::string& root);

// Reads a manifest. kAborted: its signature is no longer the given one. kUnavailable: a program has
// it open for writing.
absl::StatusOr<std::string> ReadFinishedFile(const std::string& path, const std::string& signature);

}  // namespace skiff::cluster::manifests
