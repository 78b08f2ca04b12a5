// Adds what device plugins have allocated to a container's spec.
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "runtime/runtime.h"

namespace skiff::node {

class HostPaths;
namespace deviceplugin {
class PodAllocations;
}

// The pod's own variables and mounts take precedence, except over CDI devices. `paths` maps the
// plugins' host paths and may be null. kInvalidArgument: the host lacks something that they name.
absl::Status ApplyPluginEdits(const deviceplugin::PodAllocations& pod, const std::string& container,
                              HostPaths* paths, runtime::ContainerSpec* spec);

}  // namespace skiff::node
