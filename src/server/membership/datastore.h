// Makes this process a server of a cluster that is stored in etcd.
//
// The cluster's CA and network settings are in etcd too, so a server needs no local state. Its data
// directory gets a copy of the CA, for `skiff token create`, and the file `datastore` with a random
// ID. They keep the directory's pods from being attached to another cluster, or to an empty one.
//
// Threads: any; the functions block.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "api/cluster_network.h"
#include "base/unique_fd.h"
#include "loops/loops.h"
#include "server/membership/member_identity.h"
#include "skiff/cluster.h"
#include "store/etcd/location.h"
#include "store/store.h"

namespace skiff::server {

// With a datastore, completes `member`: the host's name, and the address of the API.
ClusterOptions WithServerDefaults(ClusterOptions options);

// kFailedPrecondition if the data directory belongs to a server with a datastore.
absl::Status CheckNotOfDatastore(const std::string& home);

class Datastore {
 public:
  // Finds the cluster in etcd, or creates it. kUnavailable: etcd cannot be reached.
  // kFailedPrecondition: the data directory is in use or belongs to another cluster, a network
  // option differs from the cluster's, or an encryption key is missing.
  static absl::StatusOr<std::unique_ptr<Datastore>> Join(const ClusterOptions& options,
                                                         const std::string& home,
                                                         const store::SecretKeys& keys);

  // The name, the address, and the API's CA as `authority`, which is also in HOME/pki.
  const MemberIdentity& identity() const { return identity_; }
  const api::ClusterNetwork& network() const { return network_; }

  absl::StatusOr<std::unique_ptr<store::Store>> OpenStore(Loop* loop, const store::SecretKeys& keys,
                                                          Logger logger, Metrics* metrics) const;

 private:
  Datastore() = default;
  absl::Status FindCluster(const ClusterOptions& options, const std::string& home,
                           const store::SecretKeys& keys);

  UniqueFd lock_;
  store::etcd::Location where_;
  absl::Duration compaction_interval_;
  uint64_t revision_offset_ = 0;
  std::string server_id_;
  MemberIdentity identity_;
  api::ClusterNetwork network_;
};

// Creates a cluster in etcd from a snapshot file.
absl::StatusOr<SnapshotInfo> RestoreIntoDatastore(const std::string& path,
                                                  const ClusterOptions& options);

}  // namespace skiff::server
