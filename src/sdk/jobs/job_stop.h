// Makes Jobs fail early, in a way that leaves a result which every process can read.
//
// Threads: as Cluster.
#pragma once

#include <map>
#include <string>

#include "sdk/waits/cluster_access.h"

namespace skiff::sdk {

// Begins to cancel a Job that has not ended.
absl::Status BeginCancel(ClusterAccess* cluster, const api::ObjectPtr& job);

// Returns why a pod of `run` can never pull its image; empty if another attempt may succeed.
std::string PermanentImageError(const corev1::Pod& pod);

// Fails those of `jobs`, given by UID, that have such a pod. Only Skiff's kubelet does that itself.
absl::Status StopJobsWithoutImage(ClusterAccess* cluster,
                                  const std::map<std::string, ObjectRef>& jobs);

}  // namespace skiff::sdk
