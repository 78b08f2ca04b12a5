#include "operations/backups/destination.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "base/list_directory.h"
#include "base/pending_file.h"
#include "base/sync_directory.h"
#include "operations/backups/backup_manifest.h"
#include "runtime/file_tree.h"

namespace skiff::operations {
namespace {

class DirectoryDestination final : public BackupDestination {
 public:
  explicit DirectoryDestination(std::string root) : root_(std::move(root)) {}

  absl::Status Put(const std::string& key, const runtime::ByteSource& content) override {
    const std::string path = root_ + "/" + key;
    const std::string folder = path.substr(0, path.rfind('/'));
    // The parents of the root are not created: they may be on a disk that is not mounted.
    for (const std::string& dir : {root_, folder}) {
      if (mkdir(dir.c_str(), 0700) == 0) {
        SKIFF_RETURN_IF_ERROR(SyncDirectory(dir + "/.."));
      } else if (errno != EEXIST) {
        return ErrnoStatus(errno, "create " + dir);
      }
    }
    SKIFF_ASSIGN_OR_RETURN(PendingFile file,
                           PendingFile::Create(path, {.flags = O_WRONLY | O_EXCL}));
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, content());
      if (piece.empty()) return file.Commit(FileSync::kFileAndDirectory);
      SKIFF_RETURN_IF_ERROR(Annotate(runtime::WriteAllTo(file.fd().get(), piece), path));
    }
  }

  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes) override {
    const std::string path = root_ + "/" + key;
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!file.valid()) return ErrnoStatus(errno, path);
    std::string out(bytes, '\0');
    size_t filled = 0;
    for (ssize_t got = 1; got > 0 && filled < bytes; filled += static_cast<size_t>(got)) {
      got = TEMP_FAILURE_RETRY(
          pread(file.get(), &out[filled], bytes - filled, offset + static_cast<int64_t>(filled)));
      if (got < 0) return ErrnoStatus(errno, path);
    }
    out.resize(filled);
    return out;
  }

  absl::StatusOr<Folders> List() override {
    absl::Status error;
    Folders out;
    for (const std::string& name : ListDirectory(root_, &error)) {
      if (!BackupName::Parse(name)) continue;
      const std::vector<std::string> files = ListDirectory(root_ + "/" + name, &error);
      out[name] = {files.begin(), files.end()};
    }
    SKIFF_RETURN_IF_ERROR(error);
    return out;
  }

  absl::Status Remove(const std::string& backup) override {
    const std::string folder = root_ + "/" + backup;
    if (unlink((folder + "/" + kBackupManifestFile).c_str()) == 0) {
      SKIFF_RETURN_IF_ERROR(SyncDirectory(folder));
    } else if (errno != ENOENT) {
      return ErrnoStatus(errno, "delete " + folder);
    }
    return runtime::RemoveTree(folder);
  }

 private:
  const std::string root_;
};

}  // namespace

std::unique_ptr<BackupDestination> OpenBackupDestination(const BackupConfig& config,
                                                         http::Cancellation* cancellation) {
  if (config.directory.empty()) return OpenS3Destination(config.s3, cancellation);
  return std::make_unique<DirectoryDestination>(config.directory);
}

}  // namespace skiff::operations
