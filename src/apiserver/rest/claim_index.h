// Finds the Services that hold a cluster IP or a node port, without reading all Services.
//
// The index answers for exactly the snapshot that it is given, newer or older than the last one. It
// gets there by comparing the two, which costs O(log n) for each Service that differs.
//
// Threads: any. It keeps the Services of the last snapshot alive, and no other object.
#pragma once

#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "base/mutex.h"
#include "store/object_tree.h"
#include "store/store.h"

namespace skiff::apiserver {

// Whether the key is that of a Lease which orders claims (docs/decisions/service-ip-allocation.md).
bool IsClaimLease(absl::string_view key);

// A claim is a cluster IP in canonical form, or a node port in decimal.
class ClaimIndex {
 public:
  using IsTaken = absl::FunctionRef<bool(const std::string& claim)>;

  // Calls `read` with a test of claims in `snapshot`. The index is locked meanwhile.
  void Read(const store::Snapshot& snapshot, absl::FunctionRef<void(IsTaken is_taken)> read);

  // Returns the Services of `snapshot` that name any of the claims, each once and in key order.
  // The pointers are valid as long as the snapshot.
  std::vector<const api::Object*> Holders(const store::Snapshot& snapshot,
                                          const std::vector<std::string>& claims);

 private:
  void MoveTo(const store::Snapshot& snapshot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  store::ObjectTree services_ ABSL_GUARDED_BY(mutex_);
  // The pointers are into `services_`. Older releases could give one claim to several Services.
  absl::flat_hash_map<std::string, absl::InlinedVector<const api::Object*, 1>> holders_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::apiserver
