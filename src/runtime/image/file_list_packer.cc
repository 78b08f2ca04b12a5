#include "runtime/image/file_list_packer.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff::runtime {
namespace {

class FileListPacker {
 public:
  explicit FileListPacker(std::vector<ListedFile> files) : files_(std::move(files)) {
    const auto append = [](archive*, void* out, const void* data, size_t size) -> la_ssize_t {
      static_cast<std::string*>(out)->append(static_cast<const char*>(data), size);
      return static_cast<la_ssize_t>(size);
    };
    archive_write_set_format_gnutar(writer_.get());
    archive_write_open(writer_.get(), &out_, nullptr, append, nullptr);
  }

  absl::StatusOr<absl::string_view> Next() {
    out_.clear();
    while (out_.empty() && !closed_) {
      if (left_ > 0) {
        SKIFF_RETURN_IF_ERROR(CopyPiece(files_[next_ - 1].source));
      } else if (next_ < files_.size()) {
        SKIFF_RETURN_IF_ERROR(Begin(files_[next_++]));
      } else {
        closed_ = true;
        archive_write_close(writer_.get());
      }
    }
    return absl::string_view(out_);
  }

 private:
  absl::Status Begin(const ListedFile& file) {
    if (!file.source.empty()) {
      input_.Reset(open(file.source.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
      struct stat info {};
      if (!input_.valid() || fstat(input_.get(), &info) != 0)
        return ErrnoStatus(errno, file.source);
      if (!S_ISREG(info.st_mode)) return absl::InvalidArgumentError(file.source + " is not a file");
      left_ = static_cast<size_t>(info.st_size);
    }
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(archive_entry_new(),
                                                                         archive_entry_free);
    archive_entry_set_pathname(entry.get(), file.name.c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0644);
    archive_entry_set_size(entry.get(), static_cast<la_int64_t>(left_ + file.content.size()));
    if (archive_write_header(writer_.get(), entry.get()) < ARCHIVE_WARN) {
      return absl::InternalError("cannot write the tar header of " + file.name);
    }
    archive_write_data(writer_.get(), file.content.data(), file.content.size());
    return absl::OkStatus();
  }

  absl::Status CopyPiece(const std::string& path) {
    constexpr size_t kPieceBytes = 256 << 10;
    piece_.resize(std::min(left_, kPieceBytes));
    const ssize_t size = TEMP_FAILURE_RETRY(read(input_.get(), piece_.data(), piece_.size()));
    if (size < 0) return ErrnoStatus(errno, path);
    if (size == 0) return absl::AbortedError(path + " changed while it was read");
    left_ -= static_cast<size_t>(size);
    archive_write_data(writer_.get(), piece_.data(), static_cast<size_t>(size));
    return absl::OkStatus();
  }

  const std::vector<ListedFile> files_;
  std::string out_;
  const std::unique_ptr<archive, int (*)(archive*)> writer_{archive_write_new(),
                                                            archive_write_free};
  size_t next_ = 0;
  UniqueFd input_;
  size_t left_ = 0;  // Of `input_`.
  std::string piece_;
  bool closed_ = false;
};

}  // namespace

ByteSource PackFileList(std::vector<ListedFile> files) {
  return [packer = std::make_shared<FileListPacker>(std::move(files))] { return packer->Next(); };
}

}  // namespace skiff::runtime
