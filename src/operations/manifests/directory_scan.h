// Lists the manifests and image archives below a directory, and reads a file only when no program
// is writing it.
//
// Threads: any. The functions block on the disk.
#pragma once

#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"

namespace skiff::operations::manifests {

// A file of this name permits pruning in a folder that has no manifest left.
inline constexpr char kAllowEmptyFile[] = ".allow-empty";

// All paths are relative to the scanned directory, whose own path is ".".
struct DirectoryScan {
  struct Folder {
    std::string identity;       // It differs once the folder is unmounted or created again.
    bool allows_empty = false;  // It has kAllowEmptyFile.
    bool only_keep = false;     // Its only entry is .keep.
    bool repository = false;    // It has .git.
    bool operator==(const Folder&) const = default;
  };

  // The values are signatures, which change whenever the file is written or replaced.
  std::map<std::string, std::string> manifests;
  std::map<std::string, std::string> archives;
  std::map<std::string, std::string> transfers;  // Temporary files of rsync and of downloads.
  std::map<std::string, Folder> folders;
  std::map<std::string, std::string> errors;  // Of paths that cannot be examined.
  std::string git_lock;  // The absolute path of an index.lock, which exists during a checkout.

  bool operator==(const DirectoryScan&) const = default;

  // Returns the identities of the existing folders above `path`.
  std::string FoldersAbove(const std::string& path) const;
  // Returns a folder above the missing file `path` that may be unmounted or not yet filled, or "".
  // Such a folder has none of the paths in `remaining`, and is the root, a git repository, or not
  // in `known`, an earlier result of FoldersAbove.
  std::string EmptiedFolder(const std::string& path, const std::string& known,
                            const std::set<std::string>& remaining) const;
};

// Follows symbolic links, and skips names that begin with "." or "#".
DirectoryScan ScanDirectory(const std::string& root);

// Reads a manifest. kAborted: its signature is no longer the given one. kUnavailable: a program has
// it open for writing.
absl::StatusOr<std::string> ReadFinishedFile(const std::string& path, const std::string& signature);

}  // namespace skiff::operations::manifests
