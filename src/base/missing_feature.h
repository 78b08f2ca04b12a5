// A feature that a host cannot provide to pods. docs/hosts.md lists the features.
//
// Threads: any; plain values.
#pragma once

#include <string>

namespace skiff {

inline constexpr char kCpuLimitsFeature[] = "cpu-limits";
inline constexpr char kMemoryLimitsFeature[] = "memory-limits";
inline constexpr char kDiskLimitsFeature[] = "disk-limits";
inline constexpr char kPidLimitsFeature[] = "pid-limits";
inline constexpr char kMemoryVolumesFeature[] = "memory-volumes";
inline constexpr char kPrivilegedFeature[] = "privileged-containers";
inline constexpr char kDeviceFilterFeature[] = "device-filter";
inline constexpr char kUserNamespacesFeature[] = "user-namespaces";
inline constexpr char kPodUserNamespacesFeature[] = "pod-user-namespaces";
inline constexpr char kSubordinateIdsFeature[] = "subordinate-ids";
inline constexpr char kPodNetworkFeature[] = "pod-network";
inline constexpr char kEgressFeature[] = "egress";
inline constexpr char kNetworkPolicyFeature[] = "network-policy";
inline constexpr char kPublishedPortsFeature[] = "published-ports";

// The reason of the events, conditions and rejections that report a missing feature.
inline constexpr char kHostLimitationReason[] = "HostLimitation";

struct MissingFeature {
  std::string feature;  // One of the names above.
  std::string detail;   // What happens instead, and why.
  std::string remedy;
};

}  // namespace skiff
