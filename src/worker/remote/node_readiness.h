// Waits for a worker's own Node to become Ready.
//
// Threads: any but the loop's. Blocks.
#pragma once

#include <functional>
#include <string>

#include "client/client.h"

namespace skiff::worker {

// Returns once the Node is Ready and names `kubelet_address`, or as soon as `offline` is true.
// kDeadlineExceeded: neither happened within 30 seconds.
absl::Status AwaitNodeReady(client::Client* client, Executor* loop, const std::string& name,
                            const std::string& kubelet_address,
                            const std::function<bool()>& offline);

}  // namespace skiff::worker
