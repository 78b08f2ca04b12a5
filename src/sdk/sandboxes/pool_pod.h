// The pod of a sandbox in a warm pool: its manifest, and when it must not be handed out.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "skiff/sandbox_pool.h"

namespace skiff::sdk {

// Its value identifies the pool. It stays on a sandbox that was acquired.
inline constexpr char kSandboxPoolLabel[] = "skiff.dev/sandbox-pool";

// Returns the pod that every sandbox of the pool has, without a name. kInvalidArgument: an option.
absl::StatusOr<corev1::Pod> PodOfPool(const SandboxPoolOptions& options,
                                      const std::string& pool_id);

// kUnavailable, and why, if a new pod like this one would not be scheduled to its node: the node is
// cordoned, tainted or not ready.
absl::Status CheckNodeOfPooledPod(const corev1::Node& node, const corev1::Pod& pod);

// Returns whether the sandbox has ended in its pool, without ever being acquired.
bool EndedUnclaimed(const corev1::Pod& pod);

}  // namespace skiff::sdk
