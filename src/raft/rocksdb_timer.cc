#include "raft/rocksdb_timer.h"

#include <cstdint>

#include "rocksdb/env.h"
#include "rocksdb/file_checksum.h"

namespace skiff::raft {

// RocksDB has no option for this. A build with assertions, such as those of Debian 12 and 13,
// exports these two methods, but does not install their headers. The build in Skiff's packages
// lacks the first, and never starts the timer (tools/dist/debian_sources.py).
__attribute__((weak, visibility("default"))) void* PeriodicTaskSchedulerOf(
    const rocksdb::DB* db) __asm__("_ZNK7rocksdb6DBImpl29TEST_GetPeriodicTaskSchedulerEv");
__attribute__((weak, visibility("default"))) rocksdb::Status UnregisterPeriodicTask(
    void* scheduler,
    uint8_t type) __asm__("_ZN7rocksdb21PeriodicTaskScheduler10UnregisterENS_16PeriodicTaskTypeE");

__attribute__((weak, visibility("default"))) void* RocksdbTimer() __asm__(
    "_ZN7rocksdb21PeriodicTaskScheduler7DefaultEv");
__attribute__((weak, visibility("default"))) void* RocksdbSyncPoints() __asm__(
    "_ZN7rocksdb9SyncPoint11GetInstanceEv");
__attribute__((weak, visibility("default"))) void* RocksdbKillPoints() __asm__(
    "_ZN7rocksdb9KillPoint11GetInstanceEv");

// RocksDB creates the timer and other static objects at their first use. Created now, they outlive
// the host's exit handlers (base/exit_pause.h). Skiff's packages never destroy them.
__attribute__((constructor(101))) static void CreateRocksdbStatics() {
  if (&RocksdbSyncPoints == nullptr) return;
  RocksdbSyncPoints();
  if (&RocksdbKillPoints != nullptr) RocksdbKillPoints();
  rocksdb::Env::Default();
  rocksdb::GetFileChecksumGenCrc32cFactory();
  if (&RocksdbTimer != nullptr) RocksdbTimer();
}

void StopPeriodicTasks(rocksdb::DB* db) {
  if (&PeriodicTaskSchedulerOf == nullptr || &UnregisterPeriodicTask == nullptr) return;
  constexpr uint8_t kTaskTypes = 4;  // PeriodicTaskType::kMax
  for (uint8_t type = 0; type < kTaskTypes; ++type) {
    UnregisterPeriodicTask(PeriodicTaskSchedulerOf(db), type).PermitUncheckedError();
  }
}

}  // namespace skiff::raft
