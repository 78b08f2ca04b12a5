#include "network/policy/policy_scope.h"

#include "api/validation/addresses.h"

namespace skiff::network {
namespace {

PolicyKey PolicyKeyOfApiAddress(const api::IpAddress& address) {
  PolicyKey key = 0;
  for (const uint8_t byte : address.bytes) key = key << 8 | byte;
  return address.is_v4 ? key & LowBits(32) : key;
}

Interval IntervalOfPrefix(const IpPrefix& prefix) {
  return {static_cast<PolicyKey>(prefix.base.value()),
          static_cast<PolicyKey>(prefix.last().value())};
}

}  // namespace

PolicyScope PolicyScopeOf(const NodeLayout& node) {
  return {node.is_v6(), IntervalOfPrefix(node.pods), IntervalOfPrefix(node.services)};
}

std::optional<PolicyKey> ParsePolicyAddress(const std::string& text, bool ipv6) {
  const auto address = api::IpAddress::ParseLoosely(text);
  if (!address || address->is_v4 == ipv6) return std::nullopt;
  return PolicyKeyOfApiAddress(*address);
}

std::optional<Interval> ParsePolicyCidr(const std::string& text, bool ipv6) {
  const auto network = api::IpNetwork::ParseLoosely(text);
  if (!network || network->address.is_v4 == ipv6) return std::nullopt;
  const PolicyKey base = PolicyKeyOfApiAddress(network->address);
  return Interval{base, base | LowBits((ipv6 ? 128 : 32) - network->prefix)};
}

}  // namespace skiff::network
