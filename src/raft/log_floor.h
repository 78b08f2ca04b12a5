// Entries of the log that a checkpoint stands for are not deleted: whenever RocksDB writes a file
// of the log, at flushes too, it leaves them out, so that there are no tombstones to read past.
//
// Threads: any; RocksDB's background threads among them.
#pragma once

#include <atomic>
#include <memory>

#include "raft/types.h"
#include "rocksdb/compaction_filter.h"
#include "rocksdb/db.h"

namespace skiff::raft {

// Entries up to this one are dispensable: the checkpoint that stands for them is on disk.
using LogFloor = std::atomic<Index>;

// For the log's family, whose keys are big-endian indices.
std::shared_ptr<rocksdb::CompactionFilterFactory> DropsBelow(std::shared_ptr<LogFloor> floor);

// The files of the log do not overlap, so RocksDB moves them to its last level without rewriting
// them, and would keep them there. This compacts away those that end at or below `floor`, once they
// add up to some megabytes. Blocks while it reads them.
rocksdb::Status DropFilesBelow(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* log, Index floor);

}  // namespace skiff::raft
