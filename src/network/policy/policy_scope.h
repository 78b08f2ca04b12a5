// One IP family of a node's network. Policies are planned and enforced once for each family.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>

#include "network/node_layout.h"
#include "network/policy/intervals.h"

namespace skiff::network {

struct PolicyScope {
  bool ipv6 = false;
  Interval pods;  // The node's pod subnet.
  Interval services;

  // These are the reserved addresses of node_layout.h.
  PolicyKey router() const { return pods.first; }
  PolicyKey api_service_address() const { return services.first + 1; }
  PolicyKey dns_service_address() const { return services.first + 10; }
};

PolicyScope PolicyScopeOf(const NodeLayout& node);

// Both return nothing if the text is malformed or of the other family.
std::optional<PolicyKey> ParsePolicyAddress(const std::string& text, bool ipv6);
std::optional<Interval> ParsePolicyCidr(const std::string& text, bool ipv6);

}  // namespace skiff::network
