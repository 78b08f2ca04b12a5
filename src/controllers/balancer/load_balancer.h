// Gives Services of type LoadBalancer their addresses: the nodes' own, or one each from a pool. The
// Services' status is the only record of who holds a port or an address. A Service whose status
// another controller writes, before or after this one, is left to that controller.
//
// Threads: see controller.h; PlanLoadBalancers is pure.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "controllers/controller.h"

namespace skiff::controllers {

struct LoadBalancersObserved {
  std::vector<api::ObjectPtr> services;  // Of every type.
  std::vector<api::ObjectPtr> nodes;
  // For each Service with the external traffic policy Local, the nodes with a ready endpoint.
  std::map<std::string, std::set<std::string>> endpoint_nodes;
  // The keys of Services whose addresses somebody keeps removing.
  std::set<std::string> contested;
  api::AddOns add_ons;
  absl::Time now;
};

// Whether the Service has been left to a controller that has not assigned an address yet.
bool HasYieldedBalancer(const corev1::Service& service);

Plan PlanLoadBalancers(const LoadBalancersObserved& observed);

std::unique_ptr<Reconciler> MakeLoadBalancerController(const ControllerContext& context);

}  // namespace skiff::controllers
