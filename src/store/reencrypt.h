// Brings the embedded store in line with the encryption keys before it is opened.
//
// The whole store is copied, because RocksDB keeps overwritten and deleted values in its files. The
// file ENCRYPTION in the store's directory lists the IDs of the keys that it was last opened with.
//
// Threads: any; the functions block on the disk.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "raft/rocksdb_storage.h"
#include "store/secret_keys.h"

namespace skiff::store {

// Opens the storage in `dir`. If the keys have changed, or there are several, every Secret is
// first encrypted again with the first key. kFailedPrecondition: a key is missing. After an error
// or a crash the directory holds either the old store or the new one.
absl::StatusOr<std::unique_ptr<raft::RocksdbStorage>> OpenEncryptedStorage(
    const std::string& dir, const raft::RocksdbStorage::Format1& format1, const SecretKeys& keys);

}  // namespace skiff::store
