// Turns Services, EndpointSlices and pods into the routes that the Service proxy programs. Each
// function returns the routes of its layout's family.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/object.h"
#include "network/node_layout.h"

namespace skiff::network {

// Returns the IPPROTO_ number of "TCP", "UDP" or "SCTP".
uint8_t ProtocolNumber(const std::string& name);
// Parses a CIDR as the API accepts it, with host bits or leading zeros.
std::optional<IpPrefix> ParseApiCidr(absl::string_view text);

// What a client connects to. The unspecified address means all of the host's in that family.
struct Frontend {
  Ip address;
  uint8_t protocol = 0;  // IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP
  uint16_t port = 0;

  std::string ToString() const;
  auto operator<=>(const Frontend&) const = default;
};

struct Backend {
  Ip address;
  uint16_t port = 0;
  auto operator<=>(const Backend&) const = default;
};

struct Balancing {
  std::vector<Backend> backends;  // Sorted, without duplicates.
  uint32_t affinity_seconds = 0;  // 0: each connection picks a backend at random.
  // Without backends, connections are refused; but they are dropped if the traffic policy is Local
  // and other nodes have endpoints, as kube-proxy does.
  bool drop = false;
  // If set, connections from other clients are dropped (loadBalancerSourceRanges).
  std::optional<std::vector<IpPrefix>> sources = std::nullopt;
  // For a Service with an idle time: the node's number for it, the index of the port in its spec,
  // and whether the backend is the wake listener.
  uint32_t sleeper = 0;
  uint16_t port_index = 0;
  bool held = false;

  bool Has(const Backend& backend) const;
  bool operator==(const Balancing&) const = default;
};

struct PortRoute {
  Frontend frontend;
  std::optional<Balancing>
      internal;  // For connections that enter the node's namespace as they are.
  std::optional<Balancing> external;  // For connections that arrive at the host.
  // The external route takes a port of the machine, and needs a socket bound there.
  bool reserves_port = false;
  // Of two routes with one frontend, a ClusterIP's wins.
  bool is_cluster_ip = false;
  // The route is of a node port, a host port, or a load balancer on the nodes' addresses.
  bool on_node = false;

  bool operator==(const PortRoute&) const = default;
};

// Returns whether `address` is reserved for pods, their gateways or ClusterIPs, so that no host
// port, external IP or load balancer may use it.
bool IsPodOrServiceAddress(const Ip& address, const NodeLayout& node);

struct SleepRouting {
  uint32_t sleeper = 0;           // As in Balancing; 0 for other Services.
  std::set<int> held_ports = {};  // The indexes of the ports that lead to the wake listener.
};

// `slices` are the Service's EndpointSlices. If `builtin` is set, it is the only endpoint, whatever
// the slices say: the API server and DNS are served by Skiff itself.
std::vector<PortRoute> RoutesOfService(const corev1::Service& service,
                                       const std::vector<api::ObjectPtr>& slices,
                                       const std::optional<Backend>& builtin,
                                       const NodeLayout& node, const SleepRouting& sleep = {});

// The routes of a healthCheckNodePort, which `server` answers.
std::vector<PortRoute> RoutesOfHealthCheck(uint16_t port, Backend server, const NodeLayout& node);

// The routes of a pod's host ports.
std::vector<PortRoute> RoutesOfPod(const corev1::Pod& pod, const NodeLayout& node);

}  // namespace skiff::network
