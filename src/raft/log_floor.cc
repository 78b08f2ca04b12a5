#include "raft/log_floor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "base/big_endian.h"

namespace skiff::raft {
namespace {

class Drop final : public rocksdb::CompactionFilter {
 public:
  explicit Drop(Index floor) : floor_(floor) {}
  const char* Name() const override { return "skiff.compacted-entries"; }
  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice&, std::string*,
              bool*) const override {
    if (key.size() != sizeof(Index)) return false;
    absl::string_view bytes(key.data(), key.size());
    return TakeBigEndian<Index>(&bytes) <= floor_;
  }

 private:
  const Index floor_;
};

class DropFactory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit DropFactory(std::shared_ptr<LogFloor> floor) : floor_(std::move(floor)) {}
  const char* Name() const override { return "skiff.compacted-entries"; }
  bool ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason) const override {
    return true;
  }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    return std::make_unique<Drop>(floor_->load());
  }

 private:
  const std::shared_ptr<LogFloor> floor_;
};

}  // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory> DropsBelow(std::shared_ptr<LogFloor> floor) {
  return std::make_shared<DropFactory>(std::move(floor));
}

// Not DeleteFilesInRange: a compaction reports a failed write of the MANIFEST as a background
// error, from which the storage resumes when the disk has free space again.
rocksdb::Status DropFilesBelow(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* log, Index floor) {
  constexpr uint64_t kWorthwhileBytes = 8 << 20;
  std::string floor_key;
  PutBigEndian(floor, &floor_key);
  rocksdb::ColumnFamilyMetaData family;
  db->GetColumnFamilyMetaData(log, &family);
  uint64_t bytes = 0;
  std::string last_key;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.largestkey > floor_key) continue;
      bytes += file.size;
      last_key = std::max(last_key, file.largestkey);
    }
  }
  if (bytes < kWorthwhileBytes) return rocksdb::Status::OK();
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  // With both bounds, RocksDB flushes the memtable only if that overlaps them.
  const std::string first_key(sizeof(Index), '\0');
  const rocksdb::Slice begin(first_key);
  const rocksdb::Slice end(last_key);
  return db->CompactRange(options, log, &begin, &end);
}

}  // namespace skiff::raft
