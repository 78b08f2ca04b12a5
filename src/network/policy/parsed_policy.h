// A NetworkPolicy with its selectors, CIDRs and ports parsed, which is done once for each change.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/selector.h"
#include "network/policy/intervals.h"

namespace skiff::network {

// A protocol and a port as one number.
constexpr uint32_t PortKey(uint8_t protocol, uint16_t port) {
  return uint32_t{protocol} << 16 | port;
}
// Every protocol, also those without ports.
inline constexpr Interval kAllPorts{0, PortKey(255, 65535)};

struct PeerSelector {
  api::LabelSelector pods;
  std::optional<api::LabelSelector> namespaces;  // None: the policy's own namespace.
};

struct NamedPort {
  std::string protocol;
  std::string name;
};

struct ParsedRule {
  std::string name_space;  // The policy's.
  // Every address, if the rule names no peer.
  Intervals ipv4_blocks;
  Intervals ipv6_blocks;
  std::vector<PeerSelector> selectors;
  Intervals ports;  // Of port keys.
  std::vector<NamedPort> named_ports;

  const Intervals& blocks(bool ipv6) const { return ipv6 ? ipv6_blocks : ipv4_blocks; }
  // Returns `ports` and the ports of `pod` that the rule names.
  Intervals PortsAt(const corev1::Pod& pod) const;
};

struct ParsedPolicy {
  std::string name_space;
  api::LabelSelector pods;
  // None: the policy does not isolate pods in that direction.
  std::optional<std::vector<ParsedRule>> ingress;
  std::optional<std::vector<ParsedRule>> egress;
};

// A part that cannot be parsed allows nothing.
ParsedPolicy ParsePolicy(const api::Object& network_policy);

}  // namespace skiff::network
