// Packs a list of files as a tar. Entries have no owner or time, so the same list gives the same
// bytes.
//
// Threads: one at a time for each source. It blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "runtime/image/byte_stream.h"

namespace skiff::runtime {

struct ListedFile {
  std::string name;          // In the tar. Its directories have no entries.
  std::string source = {};   // A path on this machine, whose links are followed; or if empty,
  std::string content = {};  // the bytes.
  bool operator==(const ListedFile&) const = default;
};

// The source fails with kNotFound or another error that names the file, and with kAborted if a file
// shrinks while it is read.
ByteSource PackFileList(std::vector<ListedFile> files);

}  // namespace skiff::runtime
