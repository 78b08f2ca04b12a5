// Registers a Node and waits until the node IPAM controller has leased it a pod subnet.
//
// Threads: any but the loop's. Blocks.
#pragma once

#include <memory>
#include <optional>

#include "base/ipv4.h"
#include "client/client.h"

namespace skiff::worker {

// Returns the pod CIDR of the Node with the name of `node`, and creates the Node from `node` if it
// does not exist. `previous` is the subnet that the node had when it last ran: if the API does not
// answer within two seconds, that is the result, so that a node can restart while it is cut off.
// kDeadlineExceeded: no lease came within 30 seconds. Other errors are those of the API.
absl::StatusOr<Subnet> LeasePodSubnet(const corev1::Node& node, std::optional<Subnet> previous,
                                      client::Client* client, Executor* loop);

}  // namespace skiff::worker
