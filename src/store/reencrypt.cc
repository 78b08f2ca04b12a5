#include "store/reencrypt.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "raft/crc32c.h"
#include "store/txn_codec.h"

namespace skiff::store {
namespace {

constexpr size_t kReencryptBatchBytes = 4 << 20;

std::string KeyListPath(const std::string& dir) { return dir + "/ENCRYPTION"; }

std::vector<std::string> ReadKeyList(const std::string& dir) {
  const absl::StatusOr<std::string> text = ReadFileContents(KeyListPath(dir));
  if (!text.ok()) return {};  // Opening the store reports a bad directory.
  return absl::StrSplit(*text, '\n', absl::SkipEmpty());
}

absl::Status WriteKeyList(const std::string& dir, const SecretKeys& keys) {
  return ReplacePrivateFile(KeyListPath(dir), absl::StrJoin(keys.Ids(), "\n") + "\n");
}

absl::Status ReencryptEntry(const SecretKeys& keys, raft::Entry* entry) {
  if (entry->type != raft::EntryType::kData || !absl::StrContains(entry->data, kSecretPrefix)) {
    return absl::OkStatus();
  }
  EntryOrigin origin;
  absl::string_view bytes;
  SKIFF_RETURN_IF_ERROR(DecodeOrigin(entry->data, &origin, &bytes));
  SKIFF_ASSIGN_OR_RETURN(const Txn txn, DecodeTxn(bytes, keys));
  const std::string encoded = EncodeTxn(txn, keys);
  const uint32_t version = HasChecksum(entry->data) ? 2 : 1;
  entry->data = EncodeOrigin(origin, version, raft::Crc32c(encoded)) + encoded;
  return absl::OkStatus();
}

absl::Status CopyRows(raft::Storage* from, const SecretKeys& keys, raft::Storage* to) {
  std::vector<raft::Row> rows;
  size_t bytes = 0;
  bool first = true;
  const auto stage = [&] {
    bytes = 0;
    return to->Stage(std::exchange(rows, {}), std::exchange(first, false));
  };
  SKIFF_RETURN_IF_ERROR(
      from->ReadRows([&](absl::string_view key, absl::string_view row) -> absl::Status {
        rows.push_back({std::string(key), std::string(row)});
        if (absl::StartsWith(key, kSecretPrefix)) {
          SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr secret, DecodeRow(key, row, keys));
          rows.back().value = EncodeRow(key, *secret, keys);
        }
        bytes += row.size();
        return bytes < kReencryptBatchBytes ? absl::OkStatus() : stage();
      }));
  return stage();
}

absl::Status CopyLog(const raft::Storage& from, const raft::Persistent& persistent,
                     const SecretKeys& keys, raft::Storage* to) {
  if (persistent.log.empty()) return absl::OkStatus();
  const raft::Index before = persistent.checkpoint.index;
  const raft::Index last = before + persistent.log.size();
  raft::DiskWrite batch;
  size_t bytes = 0;
  return from.Read(before + 1, last, [&](raft::Entry entry) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(ReencryptEntry(keys, &entry));
    bytes += entry.data.size();
    batch.append.push_back(std::move(entry));
    if (bytes < kReencryptBatchBytes && batch.append.back().index < last) return absl::OkStatus();
    batch.tail = batch.append.front().index - 1;
    bytes = 0;
    return to->Write(std::exchange(batch, {}));
  });
}

absl::Status CopyStore(raft::Storage* from, const SecretKeys& keys, const std::string& dir) {
  SKIFF_ASSIGN_OR_RETURN(const raft::Persistent persistent, from->Load());
  SKIFF_ASSIGN_OR_RETURN(const auto to, raft::RocksdbStorage::Open(dir));
  SKIFF_RETURN_IF_ERROR(CopyRows(from, keys, to.get()));
  SKIFF_RETURN_IF_ERROR(to->Install(persistent.checkpoint, persistent.hard_state));
  SKIFF_RETURN_IF_ERROR(CopyLog(*from, persistent, keys, to.get()));
  return WriteKeyList(dir, keys);
}

}  // namespace

absl::StatusOr<std::unique_ptr<raft::RocksdbStorage>> OpenEncryptedStorage(
    const std::string& dir, const raft::RocksdbStorage::Format1& format1, const SecretKeys& keys) {
  const std::vector<std::string> before = ReadKeyList(dir);
  const std::vector<std::string> now = keys.Ids();
  if (!before.empty() && before.front() != SecretKeys::kPlaintext &&
      std::find(now.begin(), now.end(), before.front()) == now.end()) {
    return keys.Missing(absl::StrCat("store ", dir), before.front());
  }
  std::error_code error;
  const bool existed = std::filesystem::exists(dir + "/CURRENT", error);
  SKIFF_ASSIGN_OR_RETURN(auto storage, raft::RocksdbStorage::Open(dir, format1));
  if (now.empty()) return storage;
  // The copy is made beside the real directory, since `dir` may be a link to another file system.
  const std::filesystem::path real = std::filesystem::canonical(dir, error);
  if (error) return ErrnoStatus(error.value(), dir);
  const std::string copy = real.string() + ".reencrypting";
  std::filesystem::remove_all(copy, error);
  if (!existed) {
    SKIFF_RETURN_IF_ERROR(WriteKeyList(dir, keys));
    return storage;
  }
  // While there are several keys, other members may have written with any of them.
  if (now == before && now.size() == 1) return storage;
  absl::Status status = CopyStore(storage.get(), keys, copy);
  storage.reset();
  if (status.ok() &&
      renameat2(AT_FDCWD, copy.c_str(), AT_FDCWD, real.c_str(), RENAME_EXCHANGE) != 0) {
    status = ErrnoStatus(errno, absl::StrCat("exchanging ", copy, " with ", dir));
  }
  if (status.ok()) SKIFF_RETURN_IF_ERROR(SyncDirectory(real.parent_path().string()));
  std::filesystem::remove_all(copy, error);
  SKIFF_RETURN_IF_ERROR(Annotate(status, "encrypting the stored Secrets again"));
  return raft::RocksdbStorage::Open(dir, format1);
}

}  // namespace skiff::store
