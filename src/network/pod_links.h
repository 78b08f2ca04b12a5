// Pod addresses (IPAM) and pod links. Each pod has a veth pair from eth0 in its own namespace to
// the node's namespace, which routes between them. A file per pod records its address, so every
// call may be repeated, also by the next process.
//
// Threads: any. Calls block on the kernel briefly.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/mutex.h"
#include "network/node_namespace.h"
#include "network/pod_network.h"

namespace skiff::network {

class PodLinks final : public PodNetwork {
 public:
  // `node` outlives the result.
  static absl::StatusOr<std::unique_ptr<PodLinks>> Open(const NodeNamespace* node);

  // Attach calls `gate` with a pod's number before it creates the pod's link, and fails if that
  // does. The gate may block. Call before any Attach.
  using Gate = std::function<absl::Status(const std::string& pod_uid, uint32_t number)>;
  void SetGate(Gate gate) { gate_ = std::move(gate); }

  // Also recreates a link that was deleted.
  absl::StatusOr<PodAddress> Attach(const std::string& pod_uid, int64_t head_pid) override;
  absl::StatusOr<PodAddress> Reserve(const std::string& pod_uid) override;
  absl::Status Detach(const std::string& pod_uid) override;
  // Also deletes pod links that have no lease.
  absl::Status Retain(const std::set<std::string>& pod_uids) override;
  absl::StatusOr<bool> KeepAddress(const std::string& pod_uid, const std::string& key,
                                   const std::set<std::string>& leaving) override;

  // Gives the links of the pods that this process has attached the node's current MTU.
  absl::Status UpdateMtu();

  bool HasLease(const std::string& pod_uid) const;
  // The leased numbers, by pod UID. In each family, a pod's address is the first address of the
  // subnet plus its number.
  std::map<std::string, uint32_t> Numbers() const;
  // Deletes every pod link and lease.
  absl::Status Remove();

 private:
  struct Attached {
    int64_t head_pid = 0;
    uint64_t namespace_id = 0;
  };

  PodLinks(const NodeNamespace* node, Rtnetlink routing);
  // The file beside a lease that has the key of KeepAddress.
  std::string KeyPath(const std::string& pod_uid) const {
    return lease_dir_ + "/" + pod_uid + ".key";
  }
  PodAddress AddressOf(uint32_t number) const;
  absl::Status PassGate(const std::string& pod_uid, Rtnetlink* pod_routing);
  absl::StatusOr<uint32_t> Lease(const std::string& pod_uid) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Release(const std::string& pod_uid) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status EnsurePair(uint32_t number, const NetworkNamespace& pod, Rtnetlink* pod_routing)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status ConfigureIpv6(uint32_t number, int outer, int inner, const NetworkNamespace& pod,
                             Rtnetlink* pod_routing) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status UpdateMtuOf(uint32_t number, const Attached& pod)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const NodeNamespace* const node_;
  const std::string lease_dir_;
  Gate gate_;
  mutable Mutex mutex_;
  Rtnetlink routing_ ABSL_GUARDED_BY(mutex_);
  // Each pod's number in the subnet, by its UID.
  std::map<std::string, uint32_t> leases_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Attached> attached_ ABSL_GUARDED_BY(mutex_);  // By UID.
  // The keys and numbers of the latest pods with a key that have ended, the oldest first. Other
  // pods get these numbers only when there is no other.
  std::deque<std::pair<std::string, uint32_t>> kept_ ABSL_GUARDED_BY(mutex_);
  uint32_t next_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Deletes a bridge of version 0.1 and the host ends of its pods. Attach then reconnects those pods
// with the same addresses. OK if there is no such bridge.
absl::Status RemoveLegacyBridge(const std::string& name);

}  // namespace skiff::network
