// How many processes and threads pods may have.
//
// Threads: any.
#pragma once

#include <cstdint>

namespace skiff::runtime {

// 0 means no limit.
struct PidLimits {
  int64_t pod = 0;
  int64_t all_pods = 0;  // Of one node. The rest is kept for Skiff and the host.

  // Returns the limit of a pod that asks for `requested`, or for nothing with 0.
  int64_t ForPod(int64_t requested) const;
};

// Returns the least of kernel.pid_max, kernel.threads-max and, without root, RLIMIT_NPROC.
int64_t HostPidCapacity();

// `option` is ClusterOptions::pod_max_pids.
PidLimits ChoosePidLimits(int64_t option, int64_t host_capacity);

}  // namespace skiff::runtime
