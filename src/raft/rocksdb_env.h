// A RocksDB environment of our own: its background threads end with it (RocksDB's own pool is
// global to the process and never ends, which a library in somebody's process must not leave
// behind), and it keeps write-ahead logs and MANIFESTs in chunked files (chunked_file.h).
#pragma once

#include <cstring>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "rocksdb/env.h"

namespace skiff::raft {

// Whether the text of an error from RocksDB names that errno. The text may be in English
// or in the language of the host's locale.
inline bool NamesErrno(const std::string& text, int error_number) {
  return text.find(std::strerror(error_number)) != std::string::npos ||
         text.find(strerrordesc_np(error_number)) != std::string::npos;
}

// Flushes and compactions run on threads that end with the environment. It must outlive its
// databases.
class OwnedEnv : public rocksdb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;
  // Locks the database in `dir` ahead of its DB::Open, which then finds the lock taken for it.
  virtual rocksdb::Status LockAhead(const std::string& dir) = 0;
  // Before each write: makes sure that RocksDB finds a file when it begins another write-ahead log.
  // If it does not, there is no way on but to open the database anew.
  virtual rocksdb::Status PrepareLog() = 0;
  // Runs `write`, which appends a record of `bytes` to the write-ahead log. The first record of a
  // log is refused beforehand if the disk has no space for it: when the memtables are empty,
  // RocksDB 7.8 resumes with the log that failed, and aborts at the next write (its issue 12998).
  virtual rocksdb::Status WriteToLog(uint64_t bytes,
                                     absl::FunctionRef<rocksdb::Status()> write) = 0;
  // Whether a write to the current log has failed all the same, as when that write itself started
  // the log. WriteToLog then refuses every write until RocksDB has started another log.
  virtual bool LogHasFailed() = 0;
};
std::unique_ptr<OwnedEnv> NewOwnedEnv();

}  // namespace skiff::raft
