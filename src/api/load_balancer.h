// What the load balancer controller tells the nodes through a Service's status.
//
// Threads: any.
#pragma once

#include "api/conditions.h"

namespace skiff::api {

// Services of this loadBalancerClass are served like those without one.
inline constexpr char kLoadBalancerClass[] = "skiff.dev/load-balancer";

// A Service with this condition has its status.loadBalancer from the built-in controller.
inline constexpr char kLoadBalancerCondition[] = "skiff.dev/LoadBalancerReady";
// Its reasons while it is True. Every node serves the ports in the status on its own addresses; or
// one node announces the address in the status.
inline constexpr char kOnNodeAddresses[] = "NodeAddresses";
inline constexpr char kOnPoolAddress[] = "PoolAddress";

inline constexpr char kExcludeFromLoadBalancersLabel[] =
    "node.kubernetes.io/exclude-from-external-load-balancers";

inline bool IsBalancedOn(const corev1::Service& service, absl::string_view reason) {
  const auto* condition = FindCondition(service.status().conditions(), kLoadBalancerCondition);
  return condition != nullptr && condition->reason() == reason &&
         !service.status().load_balancer().ingress().empty();
}

}  // namespace skiff::api
