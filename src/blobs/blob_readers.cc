#include "blobs/blob_readers.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/run_data.h"
#include "runtime/image/digest.h"

namespace skiff::blobs {
namespace {

constexpr int64_t kFileReadBytes = 256 << 10;
constexpr int64_t kLargestRangeBytes = 2 << 20;

absl::Status TruncatedBlob() { return absl::DataLossError("the stored blob is cut short"); }

class MemoryBlobReader final : public BlobReader {
 public:
  explicit MemoryBlobReader(std::string bytes) : bytes_(std::move(bytes)) {}

  int64_t size() const override { return std::ssize(bytes_); }
  absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t /*wanted*/) override {
    return absl::string_view(bytes_).substr(static_cast<size_t>(offset));
  }

 private:
  const std::string bytes_;
};

class FileBlobReader final : public BlobReader {
 public:
  FileBlobReader(UniqueFd fd, std::string path, int64_t size, bool verified)
      : fd_(std::move(fd)), path_(std::move(path)), size_(size), verified_(verified) {}

  int64_t size() const override { return size_; }
  absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t /*wanted*/) override {
    if (buffer_ == nullptr) buffer_ = std::make_unique_for_overwrite<char[]>(kFileReadBytes);
    const ssize_t count =
        TEMP_FAILURE_RETRY(pread(fd_.get(), buffer_.get(), kFileReadBytes, offset));
    if (count < 0) return ErrnoStatus(errno, path_);
    if (count == 0) return TruncatedBlob();
    return absl::string_view(buffer_.get(), static_cast<size_t>(count));
  }
  std::string verified_file() const override { return verified_ ? path_ : ""; }

 private:
  const UniqueFd fd_;
  const std::string path_;
  const int64_t size_;
  const bool verified_;
  std::unique_ptr<char[]> buffer_;
};

class RangeBlobReader final : public BlobReader {
 public:
  RangeBlobReader(int64_t size, FetchRange fetch) : size_(size), fetch_(std::move(fetch)) {}

  int64_t size() const override { return size_; }
  absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t wanted) override {
    if (offset < range_at_ || offset >= range_at_ + std::ssize(range_)) {
      const int64_t bytes = std::clamp<int64_t>(wanted, 1, kLargestRangeBytes);
      range_.clear();
      range_at_ = offset;
      SKIFF_ASSIGN_OR_RETURN(range_,
                             fetch_(offset, static_cast<size_t>(std::min(bytes, size_ - offset))));
      if (range_.empty()) return TruncatedBlob();
    }
    return absl::string_view(range_).substr(static_cast<size_t>(offset - range_at_));
  }

 private:
  const int64_t size_;
  const FetchRange fetch_;
  int64_t range_at_ = 0;
  std::string range_;
};

}  // namespace

std::unique_ptr<BlobReader> ReadMemory(std::string bytes) {
  return std::make_unique<MemoryBlobReader>(std::move(bytes));
}

absl::StatusOr<std::unique_ptr<BlobReader>> ReadFile(const std::string& path, bool verified) {
  UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat info {};
  if (!fd.valid() || fstat(fd.get(), &info) != 0) return ErrnoStatus(errno, path);
  return std::make_unique<FileBlobReader>(std::move(fd), path, info.st_size, verified);
}

std::unique_ptr<BlobReader> ReadRanges(int64_t size, FetchRange fetch) {
  return std::make_unique<RangeBlobReader>(size, std::move(fetch));
}

absl::Status AppendRange(BlobReader* blob, int64_t offset, int64_t bytes, std::string* out) {
  const int64_t end = offset + std::min(bytes, blob->size() - offset);
  while (offset < end) {
    SKIFF_ASSIGN_OR_RETURN(absl::string_view piece, blob->ReadAt(offset, end - offset));
    piece = piece.substr(0, static_cast<size_t>(end - offset));
    out->append(piece.data(), piece.size());
    offset += std::ssize(piece);
  }
  return absl::OkStatus();
}

absl::Status CopyBlob(BlobReader* blob, const std::string& id, const ByteSink& sink) {
  runtime::Sha256 hash;
  int64_t offset = 0;
  while (offset < blob->size()) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece,
                           blob->ReadAt(offset, blob->size() - offset));
    if (!id.empty()) hash.Update(piece);
    SKIFF_RETURN_IF_ERROR(sink(piece));
    offset += std::ssize(piece);
  }
  if (id.empty() || IdOfDigest(hash.Finish(), offset) == id) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the stored blob ", DigestOfId(id), " is damaged"));
}

std::string IdOfDigest(absl::string_view digest, int64_t size) {
  return client::BlobId(digest.substr(digest.find(':') + 1), size);
}

std::string DigestOfId(absl::string_view id) {
  return absl::StrCat("sha256:", id.substr(0, id.find('-')));
}

}  // namespace skiff::blobs
