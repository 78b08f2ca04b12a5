#include "raft/reserve_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "base/pending_file.h"
#include "base/status.h"
#include "raft/chunked_file.h"
#include "raft/crc32c.h"
#include "raft/record_check.h"

namespace skiff::raft {
namespace {

constexpr uint64_t kSmallestReserve = 256 << 10;
constexpr uint64_t kLargestReserve = 16 << 20;
constexpr size_t kReserveNumberBytes = 8;

std::string WithChecksum(const std::string& bytes) { return Crc32cBytes(bytes) + bytes; }

std::string ReserveHeader(uint64_t used) {
  std::string rest;
  PutBigEndian(used, &rest);
  rest.resize(kSector - kCrcBytes);
  return WithChecksum(rest);
}

// Whether there is a hard state, its term and vote, and the tail. Then term, index, type, size and
// data of each entry. Every number has 8 bytes.
std::string EncodeReserveRecord(const DiskWrite& write) {
  const HardState state = write.hard_state.value_or(HardState());
  std::string body;
  const auto put = [&body](std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) PutBigEndian(number, &body);
  };
  put({write.hard_state.has_value(), state.term, state.vote, write.tail});
  for (const Entry& entry : write.append) {
    put({entry.term, entry.index, static_cast<uint64_t>(entry.type), entry.data.size()});
    body += entry.data;
  }
  std::string size;
  PutBigEndian<uint64_t>(body.size(), &size);
  return WithChecksum(size + body);
}

// Takes one record from the front of `bytes`. Returns nothing if it is damaged.
std::optional<DiskWrite> TakeReserveRecord(absl::string_view* bytes) {
  constexpr size_t kHead = kCrcBytes + kReserveNumberBytes;
  constexpr size_t kFourNumbers = 4 * kReserveNumberBytes;
  if (bytes->size() < kHead) return std::nullopt;
  absl::string_view body = bytes->substr(kCrcBytes);
  const auto take = [&body] { return TakeBigEndian<uint64_t>(&body); };
  const uint64_t size = take();
  if (size > body.size() || size < kFourNumbers ||
      Crc32cBytes(bytes->substr(kCrcBytes, kReserveNumberBytes + size)) !=
          bytes->substr(0, kCrcBytes)) {
    return std::nullopt;
  }
  body = body.substr(0, size);
  DiskWrite out;
  const bool has_state = take() != 0;
  const HardState state{take(), take()};
  if (has_state) out.hard_state = state;
  out.tail = take();
  while (body.size() >= kFourNumbers) {
    Entry entry{take(), take(), static_cast<EntryType>(take()), ""};
    entry.data = std::string(body.substr(0, take()));
    body.remove_prefix(entry.data.size());
    out.append.push_back(std::move(entry));
  }
  bytes->remove_prefix(kHead + size);
  return out;
}

absl::StatusOr<std::string> ReadExactly(int fd, const std::string& path, uint64_t offset,
                                        uint64_t size) {
  std::string out(size, '\0');
  const ssize_t count = pread(fd, out.data(), size, static_cast<off_t>(offset));
  if (count < 0) return ErrnoStatus(errno, "cannot read " + path);
  if (count != std::ssize(out)) return DamagedFile(path, offset + count, "the file is truncated");
  return out;
}

}  // namespace

absl::Status ReserveLog::Open(const std::string& dir) {
  dir_ = dir;
  path_ = dir + "/RESERVE";
  file_ = UniqueFd(open(path_.c_str(), O_RDWR | O_CLOEXEC));
  if (!file_.valid() && errno == ENOENT) return absl::OkStatus();
  struct stat facts {};
  if (!file_.valid() || fstat(file_.get(), &facts) != 0) return ErrnoStatus(errno, path_);
  SKIFF_ASSIGN_OR_RETURN(const std::string header, ReadExactly(file_.get(), path_, 0, kSector));
  MutexLock lock(&mutex_);
  capacity_ = static_cast<uint64_t>(facts.st_size) - kSector;
  if (header == std::string(kSector, '\0')) return absl::OkStatus();
  absl::string_view number = absl::string_view(header).substr(kCrcBytes);
  used_ = TakeBigEndian<uint64_t>(&number);
  if (header != ReserveHeader(used_) || used_ > capacity_) {
    return DamagedFile(path_, 0, "its header is invalid");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string records,
                         ReadExactly(file_.get(), path_, kSector, used_));
  for (absl::string_view rest = records; !rest.empty();) {
    const std::optional<DiskWrite> write = TakeReserveRecord(&rest);
    if (!write) return DamagedFile(path_, kSector + used_ - rest.size(), "a record is invalid");
    Merge(*write);
  }
  return absl::OkStatus();
}

absl::Status ReserveLog::Allocate() {
  if (file_.valid()) return absl::OkStatus();
  struct statvfs disk {};
  if (statvfs(dir_.c_str(), &disk) != 0) return ErrnoStatus(errno, dir_);
  const uint64_t total = uint64_t{disk.f_blocks} * disk.f_frsize;  // 0 on a tmpfs without a limit.
  const uint64_t size =
      total == 0 ? kLargestReserve : std::clamp(total / 16, kSmallestReserve, kLargestReserve);
  const std::string context = "cannot allocate " + path_;
  SKIFF_ASSIGN_OR_RETURN(PendingFile file, PendingFile::Create(path_, {.flags = O_RDWR | O_TRUNC,
                                                                       .error_context = context}));
  const int error = posix_fallocate(file.fd().get(), 0, static_cast<off_t>(size));
  if (error != 0) return ErrnoStatus(error, context);
  SKIFF_RETURN_IF_ERROR(file.Commit(FileSync::kFileAndDirectory));
  file_ = file.TakeFd();
  MutexLock lock(&mutex_);
  capacity_ = size - kSector;
  return absl::OkStatus();
}

absl::Status ReserveLog::WriteSynced(uint64_t offset, absl::string_view bytes) const {
  errno = ENOSPC;  // A short write sets none.
  if (pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)) !=
          std::ssize(bytes) ||
      fdatasync(file_.get()) != 0) {
    return ErrnoStatus(errno, "cannot write " + path_);
  }
  return absl::OkStatus();
}

absl::Status ReserveLog::CheckFollows(const HardState& state, Index checkpoint,
                                      const std::optional<Entry>& last) const {
  MutexLock lock(&mutex_);
  const HardState own = contents_.hard_state.value_or(state);
  bool stale = state.term > own.term ||
               (state.term == own.term && state.vote != 0 && state.vote != own.vote);
  if (!contents_.append.empty()) {
    // RocksDB has entries of the reserve if a crash came between moving them and Clear.
    const bool foreign = last && last->index > base_ &&
                         !appended_.contains({last->index, last->term, Crc32c(last->data)});
    stale = stale || foreign || checkpoint >= contents_.append.front().index;
  }
  if (!stale) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(path_,
                   " is stale: it holds writes from a time when the disk was full, and the store "
                   "has since changed without them, under an older release or while the file was "
                   "elsewhere. To keep the store as it is and give up those writes, move the file "
                   "out of the data directory. Otherwise ",
                   kRemedy));
}

absl::Status ReserveLog::Append(DiskWrite write, Index stored) {
  write.tail = std::max(write.tail, stored);
  const std::string record = EncodeReserveRecord(write);
  const uint64_t before = used();
  if (before + record.size() > capacity()) {
    return absl::ResourceExhaustedError(path_ + " is used up");
  }
  SKIFF_RETURN_IF_ERROR(WriteSynced(kSector + before, record));
  if (absl::Status counted = WriteSynced(0, ReserveHeader(before + record.size())); !counted.ok()) {
    WriteSynced(0, ReserveHeader(before)).IgnoreError();
    return counted;
  }
  MutexLock lock(&mutex_);
  used_ += record.size();
  Merge(write);
  return absl::OkStatus();
}

void ReserveLog::Merge(const DiskWrite& write) {
  if (write.hard_state) contents_.hard_state = write.hard_state;
  contents_.tail = std::max(contents_.tail, write.tail);
  if (write.append.empty()) return;
  std::vector<Entry>& entries = contents_.append;
  if (entries.empty()) base_ = std::max(contents_.tail, write.append.front().index - 1);
  for (const Entry& entry : write.append) {
    appended_.emplace(entry.index, entry.term, Crc32c(entry.data));
  }
  while (!entries.empty() && entries.back().index >= write.append.front().index) entries.pop_back();
  entries.insert(entries.end(), write.append.begin(), write.append.end());
}

absl::Status ReserveLog::Clear() {
  if (used() == 0) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(WriteSynced(0, ReserveHeader(0)));
  MutexLock lock(&mutex_);
  used_ = 0;
  contents_ = {};
  appended_.clear();
  return absl::OkStatus();
}

DiskWrite ReserveLog::Contents() const {
  MutexLock lock(&mutex_);
  return contents_;
}

std::optional<Index> ReserveLog::FirstIndex() const {
  MutexLock lock(&mutex_);
  if (contents_.append.empty()) return std::nullopt;
  return contents_.append.front().index;
}

std::optional<Entry> ReserveLog::Find(Index index) const {
  MutexLock lock(&mutex_);
  const std::vector<Entry>& entries = contents_.append;
  if (entries.empty() || index < entries.front().index ||
      index - entries.front().index >= entries.size()) {
    return std::nullopt;
  }
  return entries[index - entries.front().index];
}

uint64_t ReserveLog::used() const {
  MutexLock lock(&mutex_);
  return used_;
}

uint64_t ReserveLog::capacity() const {
  MutexLock lock(&mutex_);
  return capacity_;
}

}  // namespace skiff::raft
