// A Store whose objects are in an etcd cluster that several servers share.
//
// It differs from the embedded store in that revisions have gaps if etcd has other users, history
// starts when the store is opened, and there are no members to change.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "store/etcd/location.h"
#include "store/store.h"

namespace skiff::store::etcd {

struct EtcdStoreOptions {
  Location where;
  uint64_t revision_offset = 0;  // From the ClusterRecord.
  std::string server;            // See Election. It competes once OnLeadership is called.
  // The leader compacts etcd this often, to the revision of the time before. Zero: never.
  absl::Duration compaction_interval = absl::Minutes(5);
  // For Status: the address of each server, by name.
  std::function<std::map<std::string, std::string>(const Snapshot&)> servers;
  StoreOptions store;  // Only its limits of history and its keys apply.
};

// Blocks until all objects are loaded. PrepareCluster must have succeeded.
absl::StatusOr<std::unique_ptr<Store>> OpenEtcdStore(EtcdStoreOptions options, UvExecutor* loop,
                                                     Logger logger, Metrics* metrics);

}  // namespace skiff::store::etcd
