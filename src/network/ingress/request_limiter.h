// Counts requests for all threads of one proxy. The counts outlast changes of the route table.
//
// Threads: any. It outlives the slots that it has given.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "base/mutex.h"
#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

// Returns one `divisor`th of the process's limit of open files, but at least 8.
size_t ShareOfOpenFiles(size_t divisor);

class RequestLimiter {
 public:
  // Counts as long as a copy lives.
  using Slot = std::shared_ptr<void>;

  // Applies the rate limits of the policy. Returns nothing if the client exceeds one.
  std::optional<Slot> Admit(const RoutePolicy& policy, ClientIp client, uint64_t now_ms);
  // Returns null if there are `most` slots of that kind and owner already.
  Slot Acquire(absl::string_view kind, absl::string_view owner, size_t most);

 private:
  Slot AcquireByKey(uint64_t key, size_t most);
  void Release(uint64_t key);
  bool TakeTurn(uint64_t key, uint64_t interval_us, uint64_t burst, uint64_t now_us);

  Mutex mutex_;
  absl::flat_hash_map<uint64_t, size_t> slots_ ABSL_GUARDED_BY(mutex_);
  // When each client's earlier requests will have drained. A full map replaces the older one.
  absl::flat_hash_map<uint64_t, uint64_t> drained_us_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint64_t, uint64_t> older_drained_us_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::network::ingress
