// RocksdbStorage on a tmpfs that fills up.
#include <sched.h>
#include <sys/mount.h>
#include <sys/statvfs.h>

#include <catch2/catch.hpp>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "raft/rocksdb_storage.h"
#include "tests/support/skip.h"
#include "tests/temp_dir.h"

namespace skiff::raft {
namespace {

class StoreOnTmpfs {
 public:
  StoreOnTmpfs() {
    REQUIRE(unshare(CLONE_NEWNS) == 0);
    REQUIRE(mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0);
    REQUIRE(mount("tmpfs", dir_.path().c_str(), "tmpfs", 0, "size=256m") == 0);
    REQUIRE(Restart().ok());
  }
  ~StoreOnTmpfs() {
    storage_.reset();
    umount2(dir_.path().c_str(), MNT_DETACH);
  }

  RocksdbStorage* operator->() { return storage_.get(); }
  std::string PathOf(const char* name) const { return absl::StrCat(dir_.path(), "/", name); }
  void Stop() { storage_.reset(); }

  // Returns the number of log entries.
  absl::StatusOr<size_t> Restart() {
    Stop();
    auto opened = RocksdbStorage::Open(PathOf("data"));
    if (!opened.ok()) return opened.status();
    storage_ = *std::move(opened);
    const auto loaded = storage_->Load();
    if (!loaded.ok()) return loaded.status();
    return loaded->log.size();
  }

  void SetFreeMegabytes(uint64_t megabytes) {
    struct statvfs disk {};
    REQUIRE(statvfs(dir_.path().c_str(), &disk) == 0);
    const std::string size =
        absl::StrCat("size=", (disk.f_blocks - disk.f_bfree) * disk.f_frsize + (megabytes << 20));
    REQUIRE(mount("tmpfs", dir_.path().c_str(), "tmpfs", MS_REMOUNT, size.c_str()) == 0);
  }

  absl::Status Put(Term term, Index index, std::string data) {
    return storage_->Write({std::nullopt, {{term, index, EntryType::kData, std::move(data)}}});
  }

  // Leaves the entries 1 and 2 in RocksDB, and sends later writes to the reserve.
  void BeginReserve() {
    REQUIRE(storage_->AllocateReserve().ok());
    REQUIRE(storage_->Write({HardState{2, 1}, {}}).ok());
    for (const Index index : {1, 2}) REQUIRE(Put(2, index, "stored").ok());
    Stop();
    SetFreeMegabytes(0);
    REQUIRE(Restart().ok());
    REQUIRE(storage_->ReserveUse().has_value());
    SetFreeMegabytes(100);
  }

 private:
  TempDir dir_;
  std::unique_ptr<RocksdbStorage> storage_;
};

TEST_CASE("AWriteThatStartsALogOnAFullDiskCanBeRepeated") {
  if (!support::RootOrSkip()) return;
  const bool has_reserve = GENERATE(false, true);
  CAPTURE(has_reserve);
  StoreOnTmpfs store;
  REQUIRE(store.Restart().ok());  // Empties the other memtables.
  if (has_reserve) REQUIRE(store->AllocateReserve().ok());
  // This fills the log's memtable, so the next write replaces it and starts a new log.
  REQUIRE(store.Put(1, 1, std::string(50 << 20, 'x')).ok());
  store.SetFreeMegabytes(3);
  const std::string data(20 << 20, 'y');
  CHECK(absl::IsResourceExhausted(store.Put(1, 2, data)));
  store.SetFreeMegabytes(200);
  CHECK(store.Put(1, 2, data) == absl::OkStatus());
  CHECK(store.Put(1, 3, "after") == absl::OkStatus());
  CHECK(store.Restart().value_or(0) == 3);
}

TEST_CASE("ALongWriteCanBeRepeatedAfterLeavingAnEmptyReserve") {
  if (!support::RootOrSkip()) return;
  const int megabytes = GENERATE(0, 1, 3);
  CAPTURE(megabytes);
  StoreOnTmpfs store;
  store.BeginReserve();
  REQUIRE(store->LeaveReserve().ok());  // The log has a record, and all memtables are empty.
  store.SetFreeMegabytes(megabytes);
  const std::string data(20 << 20, 'y');
  for (int i = 0; i < 3; ++i) CHECK(absl::IsResourceExhausted(store.Put(2, 3, data)));
  CHECK(store.Put(2, 3, "small") == absl::OkStatus());
  CHECK(store->Read(1, 3, [](const Entry&) { return absl::OkStatus(); }).ok());
  store.SetFreeMegabytes(100);
  CHECK(store.Put(2, 4, data) == absl::OkStatus());
  CHECK(store.Restart().value_or(0) == 4);
}

TEST_CASE("AStaleReserveIsRejected") {
  if (!support::RootOrSkip()) return;
  StoreOnTmpfs store;
  store.BeginReserve();
  REQUIRE(store->Write({HardState{5, 1}, {}}).ok());
  for (const Index index : {3, 4}) REQUIRE(store.Put(5, index, "reserved").ok());
  const std::string reserve = store.PathOf("data/RESERVE");
  std::filesystem::rename(reserve, store.PathOf("aside"));
  REQUIRE(store.Restart().value_or(0) == 2);

  SECTION("an entry of an earlier term") { REQUIRE(store.Put(3, 3, "reserved").ok()); }
  SECTION("an entry of the same term") { REQUIRE(store.Put(5, 3, "other").ok()); }
  SECTION("the same entries and one more") {
    for (const Index index : {3, 4, 5}) REQUIRE(store.Put(5, index, "reserved").ok());
  }
  SECTION("a later term") { REQUIRE(store->Write({HardState{6, 1}, {}}).ok()); }
  SECTION("another vote") { REQUIRE(store->Write({HardState{5, 2}, {}}).ok()); }
  SECTION("a later checkpoint") {
    Config config;
    config.voters = {1};
    REQUIRE(store->Install({9, 3, config, ""}, {3, 1}).ok());
  }
  const auto entries = store.Restart();
  REQUIRE(entries.ok());
  std::filesystem::rename(store.PathOf("aside"), reserve);
  const absl::Status status = store.Restart().status();
  CHECK(absl::IsFailedPrecondition(status));
  CHECK(std::string(status.message()).starts_with(reserve + " is stale"));
  std::filesystem::remove(reserve);
  CHECK(store.Restart().value_or(99) == *entries);
}

TEST_CASE("AReserveThatReplacesEntriesOrWasNotClearedIsCurrent") {
  if (!support::RootOrSkip()) return;
  StoreOnTmpfs store;
  store.BeginReserve();
  for (const Index index : {2, 3, 4}) REQUIRE(store.Put(3, index, "of a new leader").ok());
  REQUIRE(store.Restart().value_or(0) == 4);
  // The copy stands for a crash between moving the entries and clearing the reserve.
  std::filesystem::copy(store.PathOf("data/RESERVE"), store.PathOf("aside"));
  REQUIRE(store->LeaveReserve().ok());
  std::filesystem::rename(store.PathOf("aside"), store.PathOf("data/RESERVE"));
  REQUIRE(store.Restart().value_or(0) == 4);
  REQUIRE(store.Put(4, 3, "of another leader").ok());
  CHECK(store.Restart().value_or(0) == 3);
}

}  // namespace
}  // namespace skiff::raft
