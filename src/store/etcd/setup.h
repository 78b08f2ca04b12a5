// What is done in etcd before a store is opened: creating a cluster, restoring a snapshot, and
// encrypting Secrets with the current key.
//
// Threads: any; the functions block. kUnavailable lists the error of each endpoint.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "store/etcd/location.h"
#include "store/secret_keys.h"
#include "store/snapshot_file.h"

namespace skiff::store::etcd {

// What all servers of a cluster share besides its objects.
struct ClusterRecord {
  uint64_t revision_offset = 0;  // A resourceVersion is etcd's revision plus this.
  std::string settings;          // JSON of the caller's; encrypted like a Secret.
};

// Returns the record of the cluster at `where`. If there is none, creates a cluster with
// `new_settings`, or returns kNotFound without them. Unless `accept` returns an error, then
// encrypts the record and every Secret with the first of `keys`. kFailedPrecondition: a restore has
// not finished, or a key is missing; no Secret has been written then.
absl::StatusOr<ClusterRecord> PrepareCluster(
    const Location& where, const SecretKeys& keys, const std::optional<std::string>& new_settings,
    const std::function<absl::Status(const ClusterRecord&)>& accept = nullptr);

// Creates a cluster with the objects of a snapshot file. kFailedPrecondition: there is one already.
// An interrupted restore can be repeated, and no server starts until then.
absl::StatusOr<SnapshotSummary> RestoreCluster(const std::string& snapshot_path,
                                               const Location& where, const SecretKeys& keys,
                                               const std::string& settings);

}  // namespace skiff::store::etcd
