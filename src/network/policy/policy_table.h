// The nftables table that enforces NetworkPolicy for one IP family in a node's namespace. Its rules
// are fixed; an update sends only the set elements that have changed, in one transaction. A pod
// whose address has no element can exchange packets with nothing but its own node.
//
// Threads: one at a time. Calls block on the kernel.
#pragma once

#include <optional>
#include <vector>

#include "network/kernel/netlink_socket.h"
#include "network/policy/policy_sets.h"

namespace skiff::network {

inline constexpr char kPolicyTable[] = "skiff-policy";

class PolicyTable {
 public:
  // The arguments outlive this. `socket` is of the family NETLINK_NETFILTER.
  PolicyTable(const NodeLayout* node, NetlinkSocket* socket) : node_(node), socket_(socket) {}

  const NodeLayout& layout() const { return *node_; }

  // `elements` is sorted. The first call replaces the table, and so does the one after an error.
  absl::Status Apply(std::vector<PolicyElement> elements);
  // Makes the next Apply replace the table.
  void Invalidate() { programmed_.reset(); }
  // Returns whether the kernel has the table, with the rule that filters ingress.
  bool Exists() const;
  // Blocks the pod with that number, also in a table that an earlier process has left.
  absl::Status Block(uint32_t number);
  absl::Status Remove();

 private:
  const NodeLayout* const node_;
  NetlinkSocket* const socket_;
  std::optional<std::vector<PolicyElement>> programmed_;
};

}  // namespace skiff::network
