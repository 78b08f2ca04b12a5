#include "runtime/linux/pid_limits.h"

#include <sys/resource.h>

#include <algorithm>

#include "absl/strings/numbers.h"
#include "base/user_namespace.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr int64_t kKernelPidLimit = 4 << 20;  // PID_MAX_LIMIT; pids.max rejects more.

}  // namespace

int64_t PidLimits::ForPod(int64_t requested) const {
  return requested == 0 ? pod : std::min(requested, pod == 0 ? kKernelPidLimit : pod);
}

int64_t HostPidCapacity() {
  int64_t capacity = kKernelPidLimit;
  for (const char* path : {"/proc/sys/kernel/pid_max", "/proc/sys/kernel/threads-max"}) {
    int64_t value = 0;
    if (absl::SimpleAtoi(ReadRecord(path), &value)) capacity = std::min(capacity, value);
  }
  rlimit own{};
  if (Rootless() && getrlimit(RLIMIT_NPROC, &own) == 0) {
    capacity = static_cast<int64_t>(std::min(static_cast<rlim_t>(capacity), own.rlim_cur));
  }
  return capacity;
}

PidLimits ChoosePidLimits(int64_t option, int64_t host_capacity) {
  if (option < 0) return {};
  return {.pod = option == 0 ? host_capacity / 4 : std::min(option, kKernelPidLimit),
          .all_pods = host_capacity - host_capacity / 4};
}

}  // namespace skiff::runtime
