// Turns NetworkPolicies, pods and namespaces into the elements of one node's nftables sets.
//
// Local pods to which the same rules apply in one direction form a group. For each group, the
// address space is cut into disjoint blocks, and each block maps to a class: the set of ports that
// the union of the rules allows for it. A new connection is looked up as
//
//   local pod -> group      group, peer address -> class      class, protocol, port -> allowed
//
// Blocks and port ranges have one hash set for each size, so the number of lookups is bounded.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <vector>

#include "network/policy/peer_index.h"

namespace skiff::network {

inline constexpr uint32_t kOpenGroup = 0;      // No policy isolates the pod.
inline constexpr uint32_t kAllPortsClass = 1;  // Has no elements.

enum class PolicySet : uint8_t {
  kIngressGroups,  // key: a local pod's address; value: its group
  kEgressGroups,   // the same
  kHairpin,        // key: a local pod's address
  kPeers,          // owner: a group; key: the base of a block; value: a class
  kPorts,          // owner: a class; key: the base of a block of port keys
  kBuiltin,        // owner: a group; key: the port key of cluster DNS or the Service `kubernetes`
};

struct PolicyElement {
  PolicySet set = PolicySet::kIngressGroups;
  int free_bits = 0;  // Of a block.
  uint32_t owner = 0;
  PolicyKey key = 0;
  uint32_t value = 0;
  auto operator<=>(const PolicyElement&) const = default;
};

// Returns the elements, sorted. The numbers of groups and classes are derived from their content,
// so a small change of the inputs changes few elements.
std::vector<PolicyElement> PlanPolicySets(const PolicyInputs& inputs, const PolicyScope& node);

}  // namespace skiff::network
