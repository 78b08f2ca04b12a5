// Raw block volumes: the device nodes that a container's volumeDevices ask for.
//
// Threads: any; AddBlockDevices blocks on the disk.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/object.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Returns whether a container of the pod names the volume in its volumeDevices.
bool IsBlockDeviceOf(const corev1::PodSpec& spec, const std::string& volume);

// `volumes` has the host path of each volume, as MakeVolumes returns it. The container's cgroup
// denies writes to the volumes in `read_only`; a read-only mount of a device node would not.
absl::Status AddBlockDevices(const corev1::Container& container,
                             const std::map<std::string, std::string>& volumes,
                             const std::set<std::string>& read_only,
                             std::vector<runtime::Device>* devices);

}  // namespace skiff::node
