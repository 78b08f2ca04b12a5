// What a runtime has read about a pod and what cannot change while the pod's directory exists: the
// identity of its shim, and the result of each attempt that has exited. A new runtime reads both
// from the disk again.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

class PodCache {
 public:
  // `shim_pid` is 0 if the shim has exited.
  PodCache(int64_t shim_pid, absl::Time started_at);

  absl::Time started_at() const { return started_at_; }
  // Null if the shim had exited, if no descriptor was available, or after MarkStopped.
  std::shared_ptr<const UniqueFd> shim_pidfd() const;
  // Returns the PID of the shim, 0 if it has exited, or nothing if only the disk can tell.
  std::optional<int64_t> LivingShim() const;

  // Records that the pod's processes and cgroups are gone.
  void MarkStopped();
  bool stopped() const;

  std::optional<ContainerState> FindExit(const std::string& container, int attempt) const;
  // Replaces the container's earlier exit.
  void AddExit(const ContainerState& state);

 private:
  const int64_t shim_pid_;
  const absl::Time started_at_;
  mutable Mutex mutex_;
  std::shared_ptr<const UniqueFd> shim_pidfd_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, ContainerState> exits_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::runtime
