// The Container Device Interface: devices that specifications in /etc/cdi and /var/run/cdi
// describe. The files are read on every call, because an upgrade of a driver rewrites them.
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Applies the edits of the devices, which have names such as "example.com/gpu=0". kInvalidArgument:
// no specification or two of one directory have a device, or its edits cannot be applied.
absl::Status InjectCdiDevices(const std::vector<std::string>& names, runtime::ContainerSpec* spec);

}  // namespace skiff::node
