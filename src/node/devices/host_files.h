// The host's device nodes and mount sources that device plugins and CDI specifications name. Every
// error is kInvalidArgument, so that the container waits until the host has the file.
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Returns a device with the type, numbers, mode and owner of the host's device node or FIFO.
absl::StatusOr<runtime::Device> ReadHostDeviceNode(const std::string& host_path);

// Adds `device` at `path`, in place of any other there. `permissions` has the letters r, w and m of
// the device cgroup, or is "none"; an empty one allows everything.
absl::Status AddDeviceNode(runtime::Device device, const std::string& path,
                           const std::string& permissions, runtime::ContainerSpec* spec);

// Adds the host's device node at `path`, or every device node below a directory.
absl::Status AddHostDeviceNodes(const std::string& host_path, const std::string& path,
                                const std::string& permissions, runtime::ContainerSpec* spec);

absl::Status CheckMountSource(const std::string& host_path);

}  // namespace skiff::node
