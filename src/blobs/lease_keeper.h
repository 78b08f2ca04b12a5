// Renews the leases of new blobs until an object names them. Those that are not released expire.
//
// Threads: one at a time; the calls block, and the destructor waits for a renewal under way.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "blobs/blob_store.h"
#include "blobs/periodic_task.h"

namespace skiff::blobs {

class LeaseKeeper {
 public:
  LeaseKeeper(std::shared_ptr<BlobStore> store, std::string name_space)
      : store_(std::move(store)), name_space_(std::move(name_space)) {}

  absl::Status Add(std::string lease);
  // Call it just before creating the object. kAborted: a blob may be gone.
  absl::Status Check();
  // Call it once the object exists, or will not be created.
  void ReleaseAll();

 private:
  struct Lease {
    std::string name;
    absl::Time renewed;
  };

  // Renews those that are older than `age`.
  absl::Status RenewOlderThan(absl::Duration age);

  const std::shared_ptr<BlobStore> store_;
  const std::string name_space_;
  Mutex mutex_;
  std::vector<Lease> leases_ ABSL_GUARDED_BY(mutex_);
  PeriodicTask renewal_{[this] {
    RenewOlderThan(kLeaseDuration / 8).IgnoreError();
    return kLeaseDuration / 8;
  }};
};

}  // namespace skiff::blobs
