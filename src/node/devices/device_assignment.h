// Advertises a node's devices and assigns their units to containers.
//
// A pod takes all the units that it needs at once, when its first container with devices starts.
// The only record of that is a file in the pod's volumes directory. An assignment thereby survives
// a restart of Skiff, and ends when that directory is removed, after the pod's sandbox.
//
// Threads: any. AssignDevices blocks on the disk.
#pragma once

#include <string>

#include "api/types.h"
#include "node/config/device_config.h"

namespace skiff::node {

// Sets the Node's capacity for each resource, and zeroes it for those that an earlier devices file
// had. Other extended resources, which an operator has added, stay.
void AdvertiseDevices(const DeviceConfig& config, corev1::Node* node);

// Adds the devices, mounts and variables of the container's units to `spec`. Does nothing if
// `volumes_dir` is empty, as for a simulated pod. kInvalidArgument: an assigned device is gone.
absl::Status AssignDevices(const DeviceConfig& config, const std::string& volumes_dir,
                           const corev1::Pod& pod, const corev1::Container& container,
                           runtime::ContainerSpec* spec);

// The error of a container that has to wait for `what` before it can get its devices.
absl::Status DeviceShortage(absl::string_view what);
bool IsDeviceShortage(const absl::Status& status);

}  // namespace skiff::node
