// Writes a file under a temporary name and renames it, so that a reader sees either the old
// contents or all of the new ones.
//
//   SKIFF_ASSIGN_OR_RETURN(PendingFile file, PendingFile::Create(path));
//   SKIFF_RETURN_IF_ERROR(file.Write(bytes));
//   return file.Commit(FileSync::kFileAndDirectory);
//
// Threads: any, but one at a time for each temporary name. The functions block.
#pragma once

#include <fcntl.h>
#include <sys/types.h>

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/unique_fd.h"

namespace skiff {

// What a commit waits for, and so what a power failure after it can leave.
enum class FileSync {
  kNone,              // The old contents, or any part of the new ones.
  kData,              // The old or the new contents, by fdatasync(2).
  kFile,              // The same by fsync(2), which includes the mode and the owner.
  kFileAndDirectory,  // The new contents.
};

struct PendingFileOptions {
  // A path on the same file system; the default is the final path and ".new". A path that ends in
  // "XXXXXX" is made unique by mkostemp(3), which ignores `flags` and `mode` and uses mode 0600.
  std::string temporary;
  int flags = O_WRONLY | O_TRUNC;  // For open(2), besides O_CREAT and O_CLOEXEC.
  mode_t mode = 0600;              // The umask applies.
  std::string error_context;       // Begins each error message; the default is the final path.
};

// Destroying it before the rename removes the temporary file.
class PendingFile {
 public:
  // The directory must exist.
  static absl::StatusOr<PendingFile> Create(std::string path, PendingFileOptions options = {});
  PendingFile(PendingFile&& other) noexcept;
  PendingFile& operator=(PendingFile&&) = delete;
  ~PendingFile();

  const UniqueFd& fd() const { return fd_; }
  // Appends all of `bytes`.
  absl::Status Write(absl::string_view bytes);
  // Syncs and renames the file; call it once. After an error the old file is unchanged, unless
  // only the sync of the directory failed.
  absl::Status Commit(FileSync sync);
  // Returns the descriptor of a committed file, for a caller that goes on using it.
  UniqueFd TakeFd() { return std::move(fd_); }

 private:
  PendingFile() = default;

  std::string path_;
  std::string temporary_;  // Empty if there is no temporary file to remove.
  std::string error_context_;
  UniqueFd fd_;
};

// Creates, writes and commits a PendingFile.
absl::Status ReplaceFileContents(const std::string& path, absl::string_view bytes, FileSync sync,
                                 PendingFileOptions options = {});

}  // namespace skiff
