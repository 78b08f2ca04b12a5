// Replaces a small private file atomically and durably.
//
// Threads: any, but one at a time for each path. The function blocks.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string>

#include "base/pending_file.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"

namespace skiff {

// Writes `path`.new with mode 0600 and renames it. After a crash the file has either its old or its
// new contents. The directory must exist. An error names the file or the directory.
inline absl::Status ReplacePrivateFile(const std::string& path, absl::string_view bytes) {
  SKIFF_ASSIGN_OR_RETURN(PendingFile file, PendingFile::Create(path));
  if (fchmod(file.fd().get(), 0600) != 0) return ErrnoStatus(errno, path);
  SKIFF_RETURN_IF_ERROR(file.Write(bytes));
  return file.Commit(FileSync::kFileAndDirectory);
}

}  // namespace skiff
