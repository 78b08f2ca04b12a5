// Pod annotations for what Docker does with a container and Kubernetes has no field for. Most need
// the image, which only the node has. `skiff compose` sets them; docs/compose.md lists them.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "api/types.h"

namespace skiff::api {

// USER[:GROUP], each a number or a name in the image. runAsUser and runAsGroup take precedence.
inline constexpr char kUserAnnotation[] = "skiff.dev/user";
// Further groups, by their names in the image, separated by commas.
inline constexpr char kGroupsAnnotation[] = "skiff.dev/groups";
// Names of claim and emptyDir volumes, separated by commas. While one is empty, it gets the files
// that the image has at its mount path.
inline constexpr char kSeedVolumesAnnotation[] = "skiff.dev/seed-volumes";
// The image's HEALTHCHECK is the readiness probe of containers that have none. The value is a JSON
// object that may override periodSeconds, timeoutSeconds and failureThreshold.
inline constexpr char kImageHealthCheckAnnotation[] = "skiff.dev/image-healthcheck";
// The signal that stops the containers.
inline constexpr char kStopSignalAnnotation[] = "skiff.dev/stop-signal";
// Host names for the node's address in /etc/hosts, separated by commas.
inline constexpr char kHostGatewayAnnotation[] = "skiff.dev/host-gateway";
// A pod gets the address of an earlier pod of its node and namespace that had the same value.
inline constexpr char kKeepAddressAnnotation[] = "skiff.dev/keep-address";
// Lowers the pod's limit on processes and threads.
inline constexpr char kPidsLimitAnnotation[] = "skiff.dev/pids-limit";
// VOLUME:OPTION,... for emptyDir volumes in memory, separated by spaces. The options are noexec,
// mode=OCTAL, uid=ID and gid=ID. A volume that is listed is always nosuid and nodev.
inline constexpr char kTmpfsOptionsAnnotation[] = "skiff.dev/tmpfs-options";

// Empty if the pod does not have it.
inline std::string PodAnnotation(const corev1::Pod& pod, const char* key) {
  const auto found = pod.metadata().annotations().find(key);
  return found == pod.metadata().annotations().end() ? "" : found->second;
}

}  // namespace skiff::api
