// The node IPAM controller. It leases a /24 of the IPv4 pod range and a /64 of the IPv6 one to each
// Node that has the label api::kPodNetworkLabel and no pod CIDR. Deleting a Node frees its subnet.
//
// The ConfigMap kube-system/skiff-pod-network holds the range. Every lease rewrites it in the same
// conditional transaction, so a controller with an outdated view cannot lease a subnet twice.
//
// Threads: the control loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "controllers/controller.h"

namespace skiff::controllers {

// `record` is the ConfigMap or null; `nodes` are all Nodes, at least as new as it. `configured` is
// the cluster's cluster_cidr option, or empty. Pure.
Plan PlanPodCidrs(const api::ObjectPtr& record, const std::vector<api::ObjectPtr>& nodes,
                  const std::string& configured);

std::unique_ptr<Reconciler> MakeNodeIpamController(const ControllerContext& context);

}  // namespace skiff::controllers
