// LoadBalancer Services whose ports are published on one node, wherever their pods run.
//
// Threads: any; constants.
#pragma once

namespace skiff::api {

// The loadBalancerClass. Each entry of status.loadBalancer.ingress names a node in `hostname`, its
// `ports`, and in `ip` one of its addresses, or none for all. The right to write a Service's status
// is therefore needed to take a port, as with any load balancer controller.
inline constexpr char kOneNodeBalancerClass[] = "skiff.dev/one-node";

}  // namespace skiff::api
