// One running sandbox that waits in a warm pool. An open session reserves it: the pod's shim ends
// the sandbox if that session closes before the claim, as it does when this process dies.
//
// Threads: one at a time, and not a loop of the cluster. The calls block.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "sdk/shim/session_stream.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

class PoolMember {
 public:
  // The errors are those of Cluster::FindSandbox. kUnimplemented: the node is too old.
  static absl::StatusOr<std::unique_ptr<PoolMember>> Reserve(ClusterAccess* cluster,
                                                             const corev1::Pod& pod,
                                                             absl::Duration max_idle);

  const std::string& name() const { return ref_.name; }
  const std::string& uid() const { return uid_; }
  absl::Duration idle_time_left() const { return expiry_.left(); }

  // Reads the pod and its node. Returns why the sandbox must not be handed out, or nothing; an
  // error means that they could not be read. Clears `*checks_nodes` if the user may not get nodes.
  absl::StatusOr<std::string> FindDefect(std::atomic<bool>* checks_nodes) const;

  // Begins the sandbox's lifetime. Fails if it has ended or its image is outdated. Call it once.
  absl::StatusOr<std::unique_ptr<Sandbox>> Claim();

 private:
  PoolMember(ClusterAccess* cluster, const corev1::Pod& pod, std::unique_ptr<Sandbox> sandbox,
             UniqueFd session, absl::Duration max_idle);
  absl::Status Ask(absl::string_view operation);

  ClusterAccess* const cluster_;
  const ObjectRef ref_;
  const std::string uid_;
  const WaitDeadline expiry_;
  std::unique_ptr<Sandbox> sandbox_;
  SessionStream session_;
};

}  // namespace skiff::sdk
