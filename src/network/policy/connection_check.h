// Applies NetworkPolicies to a connection that the node holds, and that the kernel's rules
// therefore do not see. The verdicts are those of policy_table.cc.
//
// Threads: one at a time; pure.
#pragma once

#include <cstdint>

#include "network/policy/peer_index.h"

namespace skiff::network {

enum class PolicyVerdict : uint8_t { kAllowed, kDenied, kUnknown /* Ask again soon. */ };

struct PolicyQuery {
  Ip client;                // As the node's namespace sees it.
  bool from_node = false;   // The node itself connects, and not to a published port.
  bool only_local = false;  // The Service's traffic policy is Local.
  uint8_t protocol = 0;
  uint16_t port = 0;  // At the destination.
  // The destination is a pod like this one, which may start on any node; or else `address`.
  const corev1::Pod* future_pod = nullptr;
  Ip address;
};

class ConnectionCheck {
 public:
  // The policies of `inputs` outlive this.
  ConnectionCheck(PolicyInputs inputs, const PolicyScope& node)
      : inputs_(std::move(inputs)), node_(node), peers_(inputs_, node_) {}
  ConnectionCheck(const ConnectionCheck&) = delete;
  ConnectionCheck& operator=(const ConnectionCheck&) = delete;

  PolicyVerdict Check(const PolicyQuery& query);

 private:
  const corev1::Pod* PodAt(PolicyKey address) const;
  // `server` is null outside of the pod network.
  bool AllowsEgress(const corev1::Pod& client, const corev1::Pod* server,
                    const std::vector<Interval>& addresses, uint32_t port_key) const;
  bool AllowsIngress(PolicyKey source, const corev1::Pod& server, uint32_t port_key);

  const PolicyInputs inputs_;
  const PolicyScope node_;
  PeerIndex peers_;
};

}  // namespace skiff::network
