#include "datadir/unfinished_restore.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "base/unique_fd.h"
#include "runtime/file_tree.h"
#include "runtime/image/byte_stream.h"

namespace skiff::datadir {

UnfinishedRestore::UnfinishedRestore(const std::string& data_dir)
    : dir_(data_dir), staging_(dir_ + "/backup.restoring"), record_(staging_ + "/unfinished") {}

bool UnfinishedRestore::exists() const { return access(record_.c_str(), F_OK) == 0; }

void UnfinishedRestore::Unmount() const {
  umount2(mount_point().c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
}

absl::Status UnfinishedRestore::Begin() const {
  if (mkdir(staging_.c_str(), 0700) != 0 && errno != EEXIST) {
    return ErrnoStatus(errno, "create " + staging_);
  }
  SKIFF_RETURN_IF_ERROR(Write(""));
  SKIFF_RETURN_IF_ERROR(SyncDirectory(staging_));
  return SyncDirectory(dir_);
}

absl::Status UnfinishedRestore::WillCreate(const std::vector<std::string>& paths) const {
  return Write(absl::StrJoin(paths, "\n") + "\n");
}

absl::Status UnfinishedRestore::Undo() const {
  Unmount();
  SKIFF_RETURN_IF_ERROR(RemoveTemporaryFiles());
  if (!exists()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(std::string text, ReadFileContents(record_));
  // A line that was cut off may name a directory above the intended path.
  text.erase(text.rfind('\n') + 1);
  for (const absl::string_view path : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(absl::StrCat(dir_, "/", path)));
  }
  return Write("");
}

absl::Status UnfinishedRestore::Finish() const {
  SKIFF_RETURN_IF_ERROR(RemoveTemporaryFiles());
  SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(staging_));
  return SyncDirectory(dir_);
}

// The file is written in place, so that emptying it needs no free space.
absl::Status UnfinishedRestore::Write(const std::string& text) const {
  const UniqueFd file(open(record_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file.valid()) return ErrnoStatus(errno, record_);
  SKIFF_RETURN_IF_ERROR(Annotate(runtime::WriteAllTo(file.get(), text), record_));
  return fsync(file.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, record_);
}

absl::Status UnfinishedRestore::RemoveTemporaryFiles() const {
  for (const std::string& name : ListDirectory(staging_)) {
    const std::string path = absl::StrCat(staging_, "/", name);
    if (path != record_) SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(path));
  }
  return absl::OkStatus();
}

}  // namespace skiff::datadir
