// Appends to a large file, and starts its writeback early so that the final sync is short and dirty
// pages do not pile up.
//
// Threads: one at a time; blocks on the disk.
#pragma once

#include <fcntl.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/write_fully.h"
#include "blobs/disk_space.h"

namespace skiff::blobs {

class FileSink {
 public:
  // `fd` outlives the sink. Unless `reserve_dir` is empty, writes fail as CheckSpace does for it.
  FileSink(int fd, std::string name, std::string reserve_dir)
      : fd_(fd), name_(std::move(name)), reserve_dir_(std::move(reserve_dir)) {}

  absl::Status Write(absl::string_view data) {
    constexpr int64_t kWritebackBytes = 4 << 20;
    if (!WriteFully(fd_, data)) return ErrnoStatus(errno, name_);
    written_ += static_cast<int64_t>(data.size());
    if (written_ - flushed_ < kWritebackBytes) return absl::OkStatus();
    sync_file_range(fd_, flushed_, written_ - flushed_, SYNC_FILE_RANGE_WRITE);
    flushed_ = written_;
    return reserve_dir_.empty() ? absl::OkStatus() : CheckSpace(reserve_dir_, 0);
  }

  int64_t written() const { return written_; }

 private:
  const int fd_;
  const std::string name_;
  const std::string reserve_dir_;
  int64_t written_ = 0;
  int64_t flushed_ = 0;
};

}  // namespace skiff::blobs
