// Registers a Node and waits until the node IPAM controller has leased it a pod subnet.
//
// Threads: any but the loop's. Blocks.
#pragma once

#include <memory>
#include <vector>

#include "base/ip_address.h"
#include "client/client.h"

namespace skiff::worker {

// Returns the pod CIDRs of the Node with the name of `node`, and creates the Node from `node` if it
// does not exist. `previous` has the subnets that the node had when it last ran, if any: if the API
// does not answer within two seconds, that is the result, so that a node can restart while it is
// cut off. kDeadlineExceeded: no lease came within 30 seconds. Other errors are those of the API.
absl::StatusOr<std::vector<IpPrefix>> LeasePodSubnets(const corev1::Node& node,
                                                      const std::vector<IpPrefix>& previous,
                                                      client::Client* client, Executor* loop);

}  // namespace skiff::worker
