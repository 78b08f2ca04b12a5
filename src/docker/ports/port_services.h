// Publishes a container's ports through the local node's Service proxy. The kernel then carries the
// traffic, also while Skiff is down, and refuses a connection until the container listens.
//
// Threads: any of the daemon's; calls block.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "docker/containers/container.h"
#include "docker/core/context.h"
#include "docker/ports/port_bindings.h"

namespace skiff::docker {

// Creates a Service for each host address, and a NetworkPolicy that opens the ports. The pod owns
// them. Each binding has its final host port.
absl::Status CreatePortServices(const Context& context, const Container& container,
                                const std::vector<PortBinding>& bindings);
// Waits for a few seconds at most, until the Services lead to the running container.
void AwaitPortServices(const Context& context, const Container& container);
absl::Status DeletePortServices(const Context& context, const Container& container);

}  // namespace skiff::docker
