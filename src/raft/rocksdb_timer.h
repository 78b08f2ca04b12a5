// Takes a database off RocksDB's process-wide timer, whose thread then exits.
//
// A child that is forked while that thread runs hangs in exit(3), in the timer's destructor. The
// timer only flushes the info log, which Skiff discards.
//
// Threads: any; not concurrently with other calls on the database.
#pragma once

#include "rocksdb/db.h"

namespace skiff::raft {

// `db` is the result of rocksdb::DB::Open.
void StopPeriodicTasks(rocksdb::DB* db);

}  // namespace skiff::raft
