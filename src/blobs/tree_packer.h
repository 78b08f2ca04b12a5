// Writes files and directories of this machine into an archive: a caller's tree, or what a
// container has left in its layers.
//
// A container chose the names, kinds and sizes of its outputs. No symbolic link is followed, and
// only regular files are opened.
//
// Threads: any; blocks on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "blobs/archive.h"

namespace skiff::blobs {

// Adds the directory `path` as the entry ".". kInvalidArgument: it has a special file, a link that
// leads out of it, or too many entries or levels.
absl::Status PackTree(const std::string& path, ArchiveWriter* writer);

struct OutputPath {
  std::string shown;     // The entry's name.
  std::string absolute;  // Clean, and relative to each layer.
};

struct OutputSource {
  std::vector<std::string>
      layers;                // As those of an overlay, the highest first. Some may not exist.
  bool check_owner = false;  // The container could make hard links to the host's files.
  // Files that would take the archive beyond this size become error entries, with this text.
  int64_t max_bytes = INT64_MAX;
  std::string too_large = {};
};

// Adds each output, or an error entry that says why it is absent. kResourceExhausted: there are too
// many entries. Another error is the node's own or the sink's.
absl::Status PackOutputs(const OutputSource& source, const std::vector<OutputPath>& outputs,
                         ArchiveWriter* writer);

}  // namespace skiff::blobs
