// The further mounts that a container needs to see its node's directories (host_paths.h) through a
// volume that shows a part of the host.
//
// Threads: any; blocks on the disk.
#pragma once

#include <map>
#include <string>

#include "absl/status/status.h"
#include "node/pods/pod_fields.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Mounts the node's private directories over the standard paths that a volume contains, and the log
// files at the path to which the links in /var/log/pods point. `volumes` has the real path of each
// volume, and `spec->mounts` begins with the container's volumeMounts.
absl::Status AddHostPathMounts(const corev1::Container& container,
                               const std::map<std::string, std::string>& volumes,
                               const PodPlaces& places, runtime::ContainerSpec* spec);

// A subPath may not follow a link out of its volume, and a pod's directory in /var/log/pods is such
// a link. For the pod's own, returns the real directory and the rest of the path; otherwise the
// volume and the subPath as they are.
std::pair<std::string, std::string> SkipOwnLogLink(const std::string& volume,
                                                   const std::string& sub_path,
                                                   const PodPlaces& places);

}  // namespace skiff::node
