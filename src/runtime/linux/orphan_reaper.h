// Reaps the processes of a pod when Skiff's process is their init.
//
// Shims detach from Skiff, and so become children of PID 1 or of the nearest subreaper. In a
// container that can be the program that embeds Skiff, which does not expect them. The program's
// other children are left alone. In any other process this class does nothing.
//
// Threads: any. Reap blocks until the pod's killed processes have exited.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

class OrphanReaper {
 public:
  // Construct it before the pod is killed. `group` is the pod's cgroup. `read_state` names the
  // pod's processes for hosts without cgroups.
  OrphanReaper(std::string group, absl::FunctionRef<PodState()> read_state);

  // Call it after the pod has been killed.
  void Reap() const;

 private:
  const bool adopts_orphans_;
  const std::string group_;
  std::vector<int64_t> pids_;
};

}  // namespace skiff::runtime
