// Gives Services of type LoadBalancer their addresses: the nodes' own, or one each from a pool. The
// Services' status is the only record of who holds a port or an address. A status that another
// controller has written is left alone.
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
  api::AddOns add_ons;
  absl::Time now;
};

Plan PlanLoadBalancers(const LoadBalancersObserved& observed);

std::unique_ptr<Reconciler> MakeLoadBalancerController(const ControllerContext& context);

}  // namespace skiff::controllers
