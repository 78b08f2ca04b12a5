// The names and addresses of one node's network. README.md has the picture.
//
// Threads: any; a plain value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/ip_address.h"

namespace skiff::network {

// Link names. The host's end of the uplink is "skiff" and eight hex digits; a pod's link is "pod"
// and the pod's number in the subnet.
inline constexpr char kHostLinkPrefix[] = "skiff";
inline constexpr char kAnyHostLink[] = "skiff*";
inline constexpr char kUplinkName[] = "host0";
inline constexpr char kPodLinkPrefix[] = "pod";
inline constexpr char kAnyPodLink[] = "pod*";
inline constexpr char kVxlanName[] = "vxlan0";
inline std::string PodLinkName(uint32_t number) { return kPodLinkPrefix + std::to_string(number); }

// The port of the router address at which connections to sleeping Services are held.
inline constexpr uint16_t kWakePort = 1023;
inline constexpr uint16_t kVxlanPort = 4789;
inline constexpr int kVxlanOverhead = 50;
inline constexpr int kVxlanOverIpv6Overhead = 70;
inline constexpr int kEthernetMtu = 1500;
inline constexpr int kSmallestIpv6Mtu = 1280;  // RFC 8200, section 5.

// IPv6 gateways are link-local. The node's namespace is fe80::1 on its uplink and on every pod
// link, and the host is fe80::2 on the uplink.
inline Ip LinkLocalAddress(uint64_t id) {
  return {IpFamily::kIpv6, absl::MakeUint128(uint64_t{0xfe80} << 48, id)};
}
inline Ip RouterLinkLocal() { return LinkLocalAddress(1); }
inline Ip HostLinkLocal() { return LinkLocalAddress(2); }

// The first two addresses of a node's pod subnet are reserved. The router address belongs to the
// node's network namespace, the host address to the host's end of the link to that namespace.
inline Ip RouterAddress(const IpPrefix& pod_subnet) { return pod_subnet.base; }
inline Ip HostAddress(const IpPrefix& pod_subnet) { return pod_subnet.base + 1; }
inline constexpr uint32_t kFirstPodNumber = 2;

// A node's addresses in one family. A dual-stack node has two layouts, which differ only in `pods`,
// `services`, `cluster_pods`, `direct_subnet` and `other_address`.
struct NodeLayout {
  std::string node_name;
  std::string state_dir;  // The node's own. Names on the host are derived from it.
  IpPrefix pods;
  IpPrefix services;
  IpPrefix cluster_pods;  // The range that holds the pod subnets of all nodes.
  // The address, of either family, at which other machines reach this one. Unspecified if the
  // cluster is local to it.
  Ip underlay;
  // Of a cluster's nodes in one process, the first serves the machine's own addresses.
  bool primary = true;
  // Set if the node uses direct routing: the subnet of the link that has the underlay address.
  // Only IPv4 is routed directly.
  std::optional<IpPrefix> direct_subnet = std::nullopt;
  // Set without root: runs work in the namespaces that stand in for the host's.
  std::function<absl::Status(absl::FunctionRef<absl::Status()>)> on_host = nullptr;
  // If the underlay is of the other family: the machine's address in this one, if it has any.
  Ip other_address = {};
  bool ipv6_routed = false;  // As ClusterOptions::ipv6_routed.

  IpFamily family() const { return pods.family(); }
  bool is_v6() const { return pods.base.is_v6(); }
  bool has_underlay() const { return !underlay.IsUnspecified(); }
  // The machine's address in this family. Unspecified if it has none, or no underlay.
  Ip machine_address() const { return underlay.family() == family() ? underlay : other_address; }

  Ip router() const { return RouterAddress(pods); }
  Ip host_address() const { return HostAddress(pods); }
  // The source address of a pod's connection that leaves for the host and comes back to a published
  // port. It follows the pods' addresses, because policies take the host address for the Ingress
  // proxy. A node uses only the first 256 addresses of an IPv6 subnet.
  Ip returning_address() const {
    return is_v6() ? std::min(pods.last(), pods.base + 255) : pods.last();
  }
  Ip api_service_address() const { return services.base + 1; }
  // The Node's InternalIP.
  Ip node_address() const {
    return primary && !machine_address().IsUnspecified() ? machine_address() : host_address();
  }
};

}  // namespace skiff::network
