// Finds what a cluster's workloads need besides objects and claims: their images, and the volumes
// that pods name directly. Pod templates count too, because a CronJob has no pod most of the time.
//
// Threads: any.
#pragma once

#include <map>
#include <set>
#include <string>

#include "store/store.h"

namespace skiff::operations {

struct BackupInventory {
  struct ImageUse {
    bool never_pulled = false;    // A container has the imagePullPolicy Never.
    std::set<std::string> nodes;  // Of its pods.
  };
  std::map<std::string, ImageUse> images;  // As the workloads spell them.
  // From a source, such as "hostPath /srv", to one use, such as "volume v of Pod default/wiki".
  std::map<std::string, std::string> inline_volumes;
};

BackupInventory TakeBackupInventory(const store::Snapshot& state);

// Calls `visit` with the key and the message of every object of a kind.
template <typename Kind, typename Visit>
void ForEachStored(const store::Snapshot& state, Visit visit) {
  state.Scan(store::Prefix(api::ResourceOf<Kind>()), "",
             [&](absl::string_view key, const api::ObjectPtr& object) {
               visit(std::string(key), object->As<Kind>());
               return true;
             });
}

}  // namespace skiff::operations
