// A node's pod network with egress rules. Pods without rules cost nothing until the node has had
// one with rules.
//
// Threads: as PodNetwork, but none of the loop's.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <string>

#include "base/log.h"
#include "network/node_network.h"
#include "network/pod_network.h"

namespace skiff::network::egress {

class Enforcer;

// Returns the value of api::kPublicAddressesAnnotation for a node on this machine.
absl::StatusOr<std::string> DescribePublicAddresses();

class EgressNetwork final : public PodNetwork {
 public:
  // The pointers outlive the result. From now on, `network` connects a pod only once its rules are
  // in force, so nothing may attach pods to it after the result is destroyed.
  static absl::StatusOr<std::unique_ptr<EgressNetwork>> Open(NodeNetwork* network,
                                                             std::string cluster_domain,
                                                             client::Client* client,
                                                             UvExecutor* loop, Logger logger);
  // Destroy it before `network` stops. The rules stay in the kernel.
  ~EgressNetwork() override;

  absl::StatusOr<PodAddress> Attach(const std::string& pod_uid, int64_t head_pid) override {
    return links_->Attach(pod_uid, head_pid);
  }
  absl::StatusOr<PodAddress> Reserve(const std::string& pod_uid) override {
    return links_->Reserve(pod_uid);
  }
  absl::Status Detach(const std::string& pod_uid) override;
  absl::Status Retain(const std::set<std::string>& pod_uids) override;
  absl::StatusOr<bool> KeepAddress(const std::string& pod_uid, const std::string& key,
                                   const std::set<std::string>& leaving) override {
    return links_->KeepAddress(pod_uid, key, leaving);
  }
  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) override;

 private:
  EgressNetwork(PodLinks* links, UvExecutor* loop);
  absl::Status AwaitRules(const std::string& pod_uid, uint32_t number);

  PodLinks* const links_;
  UvExecutor* const loop_;
  std::atomic<bool> in_use_ = false;
  std::unique_ptr<Enforcer> enforcer_;  // Used and destroyed on the loop.
};

}  // namespace skiff::network::egress
