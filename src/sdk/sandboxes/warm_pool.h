// The implementation of SandboxPool, with what the C API needs besides.
//
// Threads: as SandboxPool.
#pragma once

#include <memory>
#include <string>

#include "base/fork_safety.h"
#include "base/thread.h"
#include "sdk/sandboxes/pool_filler.h"

namespace skiff::sdk {

class WarmPool final : public ProcessBound, public SandboxPool {
 public:
  // As SandboxPool::Open.
  static absl::StatusOr<std::unique_ptr<WarmPool>> Start(Cluster* cluster,
                                                         const SandboxPoolOptions& options);
  ~WarmPool() override;

  absl::StatusOr<std::unique_ptr<Sandbox>> Acquire(absl::Duration timeout) override;
  // The same, and stores the UID of the sandbox's pod.
  absl::StatusOr<std::unique_ptr<Sandbox>> AcquireWithUid(absl::Duration timeout, std::string* uid);
  absl::Status Wait(size_t count, absl::Duration timeout) override;
  // Wait as an operation, which may outlive the pool.
  absl::StatusOr<std::unique_ptr<Operation<size_t>>> OpenWait(size_t count, absl::Duration timeout);
  SandboxPoolStatus Status() const override;
  absl::Status Close() override;

 private:
  WarmPool(ClusterAccess* cluster, const SandboxPoolOptions& options, corev1::Pod pod);
  absl::Status Stop(absl::Duration wait);

  const std::shared_ptr<PoolStock> stock_;
  Mutex stop_mutex_;
  PoolFiller filler_;  // Belongs to the thread, and then to the holder of `stop_mutex_`.
  std::unique_ptr<TaskThread> thread_;
};

}  // namespace skiff::sdk
