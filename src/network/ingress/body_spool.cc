#include "network/ingress/body_spool.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>

#include "base/status.h"

namespace skiff::network::ingress {
namespace {

constexpr size_t kMaxSpoolMemoryBytes = 1 << 20;  // For one body.
constexpr size_t kMaxSpoolMemoryTotal = 64 << 20;
constexpr size_t kSpoolReadBytes = 64 << 10;

// Of the process.
std::atomic<uint64_t> spooled_in_memory = 0;
std::atomic<uint64_t> spooled_in_files = 0;

}  // namespace

BodySpool::~BodySpool() {
  spooled_in_memory -= memory_.size();
  spooled_in_files -= file_bytes_;
}

// Not every file system has O_TMPFILE.
absl::Status BodySpool::OpenFile() {
  file_slot_ = limiter_->Acquire("spool", "", ShareOfOpenFiles(32));
  if (file_slot_ == nullptr) return absl::ResourceExhaustedError("too many bodies are in files");
  std::string path = *directory_ + "/request-body-XXXXXX";
  file_.Reset(mkostemp(path.data(), O_CLOEXEC));
  if (!file_.valid()) return ErrnoStatus(errno, "create a file in " + *directory_);
  unlink(path.c_str());
  return absl::OkStatus();
}

absl::Status BodySpool::Append(absl::string_view data) {
  if (!file_.valid() && memory_.size() + data.size() <= kMaxSpoolMemoryBytes &&
      spooled_in_memory + data.size() <= kMaxSpoolMemoryTotal) {
    spooled_in_memory += data.size();
    memory_.append(data.data(), data.size());
    return absl::OkStatus();
  }
  if (!file_.valid()) SKIFF_RETURN_IF_ERROR(OpenFile());
  struct statvfs disk {};
  if (fstatvfs(file_.get(), &disk) != 0) return ErrnoStatus(errno, *directory_);
  if (spooled_in_files + 2 * data.size() > uint64_t{disk.f_bavail} * disk.f_frsize) {
    return absl::ResourceExhaustedError("too little space is free in " + *directory_);
  }
  while (!data.empty()) {
    const ssize_t written = write(file_.get(), data.data(), data.size());
    if (written < 0) return ErrnoStatus(errno, "write to a file in " + *directory_);
    file_bytes_ += written;
    spooled_in_files += written;
    data.remove_prefix(written);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> BodySpool::Read(uint64_t offset) const {
  if (offset < memory_.size()) return memory_.substr(offset, kSpoolReadBytes);
  std::string bytes(kSpoolReadBytes, '\0');
  const ssize_t got =
      pread(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset - memory_.size()));
  if (got <= 0) return ErrnoStatus(got < 0 ? errno : EIO, "read a file in " + *directory_);
  bytes.resize(got);
  return bytes;
}

}  // namespace skiff::network::ingress
