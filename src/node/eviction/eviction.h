// Pods that take more of the machine's disk than they may: emptyDir.sizeLimit, and limits of
// ephemeral-storage.
//
// Threads: any; MeasureDisk blocks, the longer the more files there are.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "api/types.h"
#include "node/pods/pod_fields.h"
#include "runtime/runtime.h"

namespace skiff::node {

// In bytes.
struct DiskUse {
  std::map<std::string, int64_t> containers;  // What each has written beside volumes, and its log.
  std::map<std::string, int64_t> volumes;     // Of each emptyDir that is not in memory.
};

// Whether the pod is bounded so: others need not be measured.
bool HasDiskLimits(const corev1::PodSpec& spec);

DiskUse MeasureDisk(const corev1::Pod& pod, const PodPlaces& places, runtime::Runtime* runtime);

// Why the pod has to go, in a kubelet's words; nothing if it may stay.
std::optional<std::string> DiskExcess(const corev1::Pod& pod, const DiskUse& use);

}  // namespace skiff::node
