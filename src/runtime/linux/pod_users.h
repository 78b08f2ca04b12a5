// The runtime's side of a pod's user namespace (hostUsers: false); head/pod_users.h is the shim's.
//
// The pod's IDs 0 to 65535 are a range of host IDs that its shim reserves. Image layers, the
// overlay's upper directory and volumes are ID-mapped, so files on disk carry the IDs that the
// container sees. Only a path through /proc/PID/root, and the pod's processes, show host IDs.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/missing_feature.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/script.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

inline constexpr int64_t kIdsPerPod = 65536;

// Consecutive ranges of kIdsPerPod host IDs, for users and groups alike.
struct PodIdRanges {
  int64_t first_id = 0;
  int64_t count = 0;
};

// Returns the ranges of the user `skiff-pods` in the text of /etc/subuid, or the default ones.
// kFailedPrecondition: that entry is unusable, or the IDs belong to another user in either file.
absl::StatusOr<PodIdRanges> ChoosePodIds(absl::string_view subuid, absl::string_view subgid);

// Returns the host's ranges if pods whose files are in `dir` can have user namespaces, and
// otherwise why not. Blocks for a few milliseconds while it tries.
absl::StatusOr<PodIdRanges> ProbePodUsers(const std::string& dir);

// Describes an error of ProbePodUsers.
MissingFeature MissingPodUsers(const absl::Status& why);

// kInvalidArgument: the pod also asks for one of the host's namespaces.
absl::Status CheckPodNamespaces(const PodSpec& pod);

// kInvalidArgument: the user or one of the groups is not mapped.
absl::Status CheckPodUser(const ContainerUser& user);

// The steps that ID-map the sources that OpenMountSources has opened.
void MapMountSources(const std::vector<PlannedMount>& mounts, Script* script);

// The steps with which a container's own process sets the pod's sysctls and enters its root.
void EnterPodRoot(const PodSpec& pod, Script* script);

}  // namespace skiff::runtime
