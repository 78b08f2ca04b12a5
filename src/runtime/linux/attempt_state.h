// Reads the state of one attempt of a container from its records. Where they are incomplete, as
// after a full disk or a power cut, it asks the kernel and the shim.
//
// Threads: any; blocks on the disk and on the shim.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "runtime/linux/cgroup.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

struct AttemptLocation {
  std::string pod_dir;
  std::string container;
  int attempt = 0;
  std::string group;  // Its cgroup.
};

struct AttemptState {
  ContainerState state;   // Without its `id`.
  bool is_final = false;  // It has exited, and a later read would not find out more.
};

// Fails if a record cannot be read at the moment. A missing record is not an error.
absl::StatusOr<AttemptState> ReadAttempt(const AttemptLocation& location, const Cgroups& cgroups,
                                         bool pod_alive);

}  // namespace skiff::runtime
