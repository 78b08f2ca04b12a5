#include "raft/rocksdb_timer.h"

#include <cstdint>

namespace skiff::raft {

// RocksDB has no option for this. A build with assertions, such as those of Debian 12 and 13,
// exports these two methods, but does not install their headers. The build in Skiff's packages
// lacks the first, and never starts the timer (tools/dist/debian_sources.py).
__attribute__((weak, visibility("default"))) void* PeriodicTaskSchedulerOf(
    const rocksdb::DB* db) __asm__("_ZNK7rocksdb6DBImpl29TEST_GetPeriodicTaskSchedulerEv");
__attribute__((weak, visibility("default"))) rocksdb::Status UnregisterPeriodicTask(
    void* scheduler,
    uint8_t type) __asm__("_ZN7rocksdb21PeriodicTaskScheduler10UnregisterENS_16PeriodicTaskTypeE");

void StopPeriodicTasks(rocksdb::DB* db) {
  if (&PeriodicTaskSchedulerOf == nullptr || &UnregisterPeriodicTask == nullptr) return;
  constexpr uint8_t kTaskTypes = 4;  // PeriodicTaskType::kMax
  for (uint8_t type = 0; type < kTaskTypes; ++type) {
    UnregisterPeriodicTask(PeriodicTaskSchedulerOf(db), type).PermitUncheckedError();
  }
}

}  // namespace skiff::raft
