#include "raft/rocksdb_timer.h"

#include <cstdint>

namespace skiff::raft {

// RocksDB 7.8 has no option for this. Debian's build exports these two methods, but does not
// install their headers. A version without them fails to link.
void* PeriodicTaskSchedulerOf(const rocksdb::DB* db) __asm__(
    "_ZNK7rocksdb6DBImpl29TEST_GetPeriodicTaskSchedulerEv");
rocksdb::Status UnregisterPeriodicTask(void* scheduler, uint8_t type) __asm__(
    "_ZN7rocksdb21PeriodicTaskScheduler10UnregisterENS_16PeriodicTaskTypeE");

void StopPeriodicTasks(rocksdb::DB* db) {
  constexpr uint8_t kTaskTypes = 4;  // PeriodicTaskType::kMax
  for (uint8_t type = 0; type < kTaskTypes; ++type) {
    UnregisterPeriodicTask(PeriodicTaskSchedulerOf(db), type).PermitUncheckedError();
  }
}

}  // namespace skiff::raft
