// PackSourceFiles of source_tree.h.
#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/rootless/id_mapping.h"
#include "sdk/images/source_tree.h"

namespace skiff::sdk {
namespace {

constexpr size_t kSourcePieceBytes = 256 << 10;

class SourcePacker {
 public:
  explicit SourcePacker(std::vector<SourceFile> files) : files_(std::move(files)) {
    const auto append = [](archive*, void* out, const void* data, size_t size) -> la_ssize_t {
      static_cast<std::string*>(out)->append(static_cast<const char*>(data), size);
      return static_cast<la_ssize_t>(size);
    };
    archive_write_set_format_pax_restricted(writer_.get());
    archive_write_set_format_option(writer_.get(), "pax", "hdrcharset", "BINARY");
    archive_write_set_bytes_per_block(writer_.get(), 0);
    archive_write_open(writer_.get(), &out_, nullptr, append, nullptr);
  }
  // Otherwise libarchive would pad an unfinished file to its whole length.
  ~SourcePacker() { archive_write_fail(writer_.get()); }

  absl::StatusOr<absl::string_view> Next() {
    out_.clear();
    SKIFF_RETURN_IF_ERROR(runtime::AsFileOwner([this] { return Fill(); }));
    return absl::string_view(out_);
  }

 private:
  absl::Status Fill() {
    while (out_.size() < kSourcePieceBytes && !closed_) {
      if (input_.valid()) {
        SKIFF_RETURN_IF_ERROR(CopyPiece(files_[next_ - 1]));
      } else if (next_ < files_.size()) {
        SKIFF_RETURN_IF_ERROR(Begin(files_[next_++]));
      } else {
        closed_ = true;
        archive_write_close(writer_.get());
      }
    }
    return absl::OkStatus();
  }

  // Returns the earlier name of the same inode, or null.
  const SourceFile* LinkTargetOf(const SourceFile& file) {
    if (!S_ISREG(file.info.st_mode) || file.info.st_nlink < 2) return nullptr;
    const auto [first, is_new] =
        links_.emplace(std::pair(file.info.st_dev, file.info.st_ino), &file);
    return is_new ? nullptr : first->second;
  }

  absl::Status Begin(const SourceFile& file) {
    if (absl::StrContains("/" + file.name, "/.wh.")) {
      return absl::InvalidArgumentError(
          file.name + ": in an image such a name means a deleted file: rename it");
    }
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> owner(archive_entry_new(),
                                                                         archive_entry_free);
    archive_entry* const entry = owner.get();
    const SourceFile* const linked = LinkTargetOf(file);
    const bool has_content = S_ISREG(file.info.st_mode) && linked == nullptr;
    archive_entry_set_pathname(entry, file.name.empty() ? "./" : file.name.c_str());
    archive_entry_set_mode(entry, file.info.st_mode);
    archive_entry_set_uid(entry, file.info.st_uid);
    archive_entry_set_gid(entry, file.info.st_gid);
    archive_entry_set_rdev(entry, file.info.st_rdev);
    archive_entry_set_mtime(entry, file.info.st_mtim.tv_sec, 0);
    archive_entry_set_size(entry, has_content ? file.info.st_size : 0);
    if (linked != nullptr) archive_entry_set_hardlink(entry, linked->name.c_str());
    if (S_ISLNK(file.info.st_mode)) archive_entry_set_symlink(entry, file.content.c_str());
    for (const auto& [name, value] : file.xattrs) {
      archive_entry_xattr_add_entry(entry, name.c_str(), value.data(), value.size());
    }
    if (archive_write_header(writer_.get(), entry) < ARCHIVE_WARN) {
      return absl::InvalidArgumentError(file.name + " is a file that no image can hold");
    }
    if (!has_content) return absl::OkStatus();
    if (file.path.empty()) {
      archive_write_data(writer_.get(), file.content.data(), file.content.size());
      return absl::OkStatus();
    }
    input_.Reset(open(file.path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    left_ = static_cast<size_t>(file.info.st_size);
    return input_.valid() ? absl::OkStatus() : ErrnoStatus(errno, file.path);
  }

  absl::Status CopyPiece(const SourceFile& file) {
    const ssize_t size =
        TEMP_FAILURE_RETRY(read(input_.get(), piece_.data(), std::min(left_, piece_.size())));
    if (size < 0) return ErrnoStatus(errno, file.path);
    left_ -= static_cast<size_t>(size);
    archive_write_data(writer_.get(), piece_.data(), static_cast<size_t>(size));
    if (size > 0 && left_ > 0) return absl::OkStatus();
    struct stat now {};
    const bool same = left_ == 0 && fstat(input_.get(), &now) == 0 &&
                      now.st_ino == file.info.st_ino && now.st_size == file.info.st_size &&
                      now.st_ctim.tv_sec == file.info.st_ctim.tv_sec &&
                      now.st_ctim.tv_nsec == file.info.st_ctim.tv_nsec;
    input_ = UniqueFd();
    return same ? absl::OkStatus()
                : absl::AbortedError(file.path + " changed during the build: build again");
  }

  const std::vector<SourceFile> files_;
  std::string out_;
  const std::unique_ptr<archive, int (*)(archive*)> writer_{archive_write_new(),
                                                            archive_write_free};
  std::map<std::pair<dev_t, ino_t>, const SourceFile*> links_;
  size_t next_ = 0;
  UniqueFd input_;
  size_t left_ = 0;  // Of `input_`.
  std::string piece_ = std::string(kSourcePieceBytes, '\0');
  bool closed_ = false;
};

}  // namespace

runtime::ByteSource PackSourceFiles(std::vector<SourceFile> files) {
  return [packer = std::make_shared<SourcePacker>(std::move(files))] { return packer->Next(); };
}

}  // namespace skiff::sdk
