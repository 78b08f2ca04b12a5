// The names and addresses of one node's network. README.md has the picture.
//
// Threads: any; a plain value.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/ipv4.h"

namespace skiff::network {

// Link names. The host's end of the uplink is "skiff" and eight hex digits; a pod's link is "pod"
// and the pod's number in the subnet.
inline constexpr char kHostLinkPrefix[] = "skiff";
inline constexpr char kAnyHostLink[] = "skiff*";
inline constexpr char kUplinkName[] = "host0";
inline constexpr char kPodLinkPrefix[] = "pod";
inline constexpr char kAnyPodLink[] = "pod*";
inline constexpr char kVxlanName[] = "vxlan0";

inline constexpr uint16_t kVxlanPort = 4789;
inline constexpr int kVxlanOverhead = 50;
inline constexpr int kEthernetMtu = 1500;

// The first two addresses of a node's pod subnet are reserved. The router address belongs to the
// node's network namespace, the host address to the host's end of the link to that namespace.
inline uint32_t RouterAddress(const Subnet& pod_subnet) { return pod_subnet.base; }
inline uint32_t HostAddress(const Subnet& pod_subnet) { return pod_subnet.base + 1; }

struct NodeLayout {
  std::string node_name;
  std::string state_dir;  // The node's own. Names on the host are derived from it.
  Subnet pods;
  Subnet services;
  Subnet cluster_pods;  // The range that holds the pod subnets of all nodes.
  // The address at which other machines reach this one, or 0 if the cluster is local to it.
  uint32_t underlay = 0;
  // Of a cluster's nodes in one process, the first serves the machine's own addresses.
  bool primary = true;
  // Set if the node uses direct routing: the subnet of the link that has the underlay address.
  std::optional<Subnet> direct_subnet = std::nullopt;
  // Set without root: runs work in the namespaces that stand in for the host's.
  std::function<absl::Status(absl::FunctionRef<absl::Status()>)> on_host = nullptr;

  uint32_t router() const { return RouterAddress(pods); }
  uint32_t host_address() const { return HostAddress(pods); }
  // The source address of a pod's connection that leaves for the host and comes back to a published
  // port. It is the subnet's last, because policies take the host address for the Ingress proxy.
  uint32_t returning_address() const { return pods.base | ~pods.mask(); }
  uint32_t api_service_address() const { return services.base + 1; }
  // The Node's InternalIP.
  uint32_t node_address() const { return primary && underlay != 0 ? underlay : host_address(); }
};

}  // namespace skiff::network
