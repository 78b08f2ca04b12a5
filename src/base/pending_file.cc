#include "base/pending_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/status.h"
#include "base/sync_directory.h"
#include "base/write_fully.h"

namespace skiff {

absl::StatusOr<PendingFile> PendingFile::Create(std::string path, PendingFileOptions options) {
  PendingFile file;
  file.error_context_ = options.error_context.empty() ? path : std::move(options.error_context);
  std::string temporary = options.temporary.empty() ? path + ".new" : std::move(options.temporary);
  const int fd = temporary.ends_with("XXXXXX")
                     ? mkostemp(temporary.data(), O_CLOEXEC)
                     : open(temporary.c_str(), options.flags | O_CREAT | O_CLOEXEC, options.mode);
  if (fd < 0) return ErrnoStatus(errno, file.error_context_);
  file.fd_.Reset(fd);
  file.path_ = std::move(path);
  file.temporary_ = std::move(temporary);
  return file;
}

PendingFile::PendingFile(PendingFile&& other) noexcept
    : path_(std::move(other.path_)),
      temporary_(std::exchange(other.temporary_, {})),
      error_context_(std::move(other.error_context_)),
      fd_(std::move(other.fd_)) {}

PendingFile::~PendingFile() {
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

absl::Status PendingFile::Write(absl::string_view bytes) {
  return WriteFully(fd_.get(), bytes) ? absl::OkStatus() : ErrnoStatus(errno, error_context_);
}

absl::Status PendingFile::Commit(FileSync sync) {
  const auto sync_file = sync == FileSync::kData ? fdatasync : fsync;
  if ((sync != FileSync::kNone && sync_file(fd_.get()) != 0) ||
      rename(temporary_.c_str(), path_.c_str()) != 0) {
    return ErrnoStatus(errno, error_context_);
  }
  temporary_.clear();
  if (sync != FileSync::kFileAndDirectory) return absl::OkStatus();
  return SyncDirectory(std::filesystem::path(path_).parent_path().string());
}

absl::Status ReplaceFileContents(const std::string& path, absl::string_view bytes, FileSync sync,
                                 PendingFileOptions options) {
  SKIFF_ASSIGN_OR_RETURN(PendingFile file, PendingFile::Create(path, std::move(options)));
  SKIFF_RETURN_IF_ERROR(file.Write(bytes));
  return file.Commit(sync);
}

}  // namespace skiff
