// The file RESERVE, which takes log writes while the disk is too full for RocksDB. Its blocks are
// allocated in advance and only ever overwritten, so another writer on the disk cannot take them.
//
// The first sector holds a CRC-32C and the number of bytes in use; all zeros mean none. Records
// follow, each a CRC-32C, a length and one DiskWrite. A record is synced before the first sector
// counts it, so a bad record within the count is damage and not a torn write.
//
// Threads: one writer at a time. The const methods may be called beside it. Everything blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "raft/storage.h"

namespace skiff::raft {

class ReserveLog {
 public:
  // Reads the file in `dir`, if there is one. kDataLoss names the file and the remedy.
  absl::Status Open(const std::string& dir);
  // Creates the file unless it exists: a sixteenth of the file system, and at most 16 MiB.
  absl::Status Allocate();

  // Checks that RocksDB, whose state the arguments give, has taken no other writes since the
  // reserve began. kFailedPrecondition: the reserve is stale, and would overwrite newer writes.
  absl::Status CheckFollows(const HardState& state, Index checkpoint,
                            const std::optional<Entry>& last) const;

  // RocksDB may hold entries up to `stored`. kResourceExhausted: the write does not fit.
  absl::Status Append(DiskWrite write, Index stored);
  // Empties the file durably. Call it when RocksDB has Contents(), and before any other write.
  absl::Status Clear();

  // All appended writes as one.
  DiskWrite Contents() const;
  // The index of the first entry, if there is any. The entries replace the log from there on.
  std::optional<Index> FirstIndex() const;
  std::optional<Entry> Find(Index index) const;
  uint64_t used() const;
  uint64_t capacity() const;  // 0: there is no file.

 private:
  absl::Status WriteSynced(uint64_t offset, absl::string_view bytes) const;
  void Merge(const DiskWrite& write) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::string dir_;
  std::string path_;
  UniqueFd file_;
  mutable Mutex mutex_;
  DiskWrite contents_ ABSL_GUARDED_BY(mutex_);
  // The last index that RocksDB may have held when the first entry was appended here.
  Index base_ ABSL_GUARDED_BY(mutex_) = 0;
  // The index, term and checksum of every appended entry, including those that were replaced.
  std::set<std::tuple<Index, Term, uint32_t>> appended_ ABSL_GUARDED_BY(mutex_);
  uint64_t used_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t capacity_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace skiff::raft
