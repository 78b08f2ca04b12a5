// The script steps that run a container's OCI hooks; head/hooks.c executes them.
//
// Threads: any. Prepare blocks on the disk.
#pragma once

#include "absl/status/statusor.h"
#include "runtime/linux/container_script.h"

namespace skiff::runtime {

// All scripts are empty for a container without hooks.
struct HookSteps {
  // Writes the bundle from which hooks read the container's root. kInvalidArgument: the pod's shim
  // is too old, or the pod has a user namespace.
  static absl::StatusOr<HookSteps> Prepare(const PodSpec& pod, const ContainerSpec& container,
                                           const ContainerPlace& place);

  Script before_root;   // Goes before the container's root is mounted.
  Script after_mounts;  // Runs the hooks of the host.
  Script before_exec;   // Runs the hooks of the container.
};

}  // namespace skiff::runtime
