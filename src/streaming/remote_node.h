// client::NodeApi for a node in another process.
//
// Threads: as NodeApi.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/node_api.h"
#include "streaming/kubelet_dialer.h"

namespace skiff::streaming {

// Returns where the node's kubelet listens now. Called for every stream, on any thread.
using ResolveKubelet = std::function<absl::StatusOr<KubeletEndpoint>()>;

// The node and its streams share `dialer`.
std::unique_ptr<client::NodeApi> MakeRemoteNode(std::string name, ResolveKubelet resolve,
                                                std::shared_ptr<KubeletDialer> dialer);

}  // namespace skiff::streaming
