// Leader election among the servers that share an etcd cluster, by the Lease
// kube-system/skiff-leader. As in client-go, only local time spans count, so clocks may differ.
//
// Threads: the store's loop.
#pragma once

#include <functional>
#include <string>

#include "store/store.h"

namespace skiff::store::etcd {

class Election {
 public:
  // `server` is "NAME_ID", and no two running processes have the same. So a server that restarts
  // takes over its own Lease without waiting for it to expire.
  Election(Store* store, Executor* loop, const std::string& server);

  // Acquires or renews the Lease when that is due. The store must outlive its writes' callbacks,
  // and this object must outlive the store's Close.
  void Tick();
  bool leads() const;
  // The NAME of the holder, or "".
  std::string LeaderName() const;
  // Stops competing, and frees the Lease so that another server takes it at once.
  void Resign(std::function<void()> done);

 private:
  void Write(const api::ObjectPtr& old, const std::string& holder, std::function<void()> done);

  Store* const store_;
  Executor* const loop_;
  const std::string key_;
  const std::string server_;
  const std::string identity_;
  uint64_t observed_revision_ = 0;
  absl::Duration observed_at_;
  absl::Duration renewed_at_ = -absl::InfiniteDuration();  // When the last renewal was sent.
  bool writing_ = false;
  bool first_look_ = true;
  bool resigned_ = false;
};

}  // namespace skiff::store::etcd
