// The steps of a container's script that differ for an ordinary user.
//
// Threads: any.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/linux/container_script.h"

namespace skiff::runtime {

// Fills in the rootless fields of `place` for the pod whose shim is in `pod_dir`.
// kInvalidArgument: the container cannot run without root.
absl::Status DescribeRootlessPlace(const std::string& pod_dir, const ContainerSpec& container,
                                   const std::map<std::string, std::string>& process_env,
                                   ContainerPlace* place);

// Whether `process`, an open directory of /proc, is a child of the shim in `pod_dir`.
bool IsChildOfShim(int process, const std::string& pod_dir);

// A user namespace may not create device files, and may mount /proc only while the host's is
// visible. So /proc, /sys and the devices are taken before pivot_root, into the script's slots from
// `first_slot` on, and attached after it.
void OpenRootlessKernelMounts(const ContainerSpec& container, Pids pids, size_t first_slot,
                              Script* script);
void AttachRootlessKernelMounts(const PodSpec& pod, const ContainerSpec& container,
                                const ContainerPlace& place, size_t first_slot, bool with_shm,
                                Script* script);

// As AddRights. With a single mapped ID, a user other than root gets a nested user namespace in
// which the calling user has that ID. kInvalidArgument: an ID is beyond the subordinate ones.
absl::Status AddRootlessRights(const ContainerSpec& container, const User& user, uint64_t mask,
                               const ContainerPlace& place, Script* script);

// A program of this machine that runs as the calling user. Without `place.mapped_ids` it has no
// namespaces, and so no volumes.
absl::StatusOr<Launch> RootlessProcessLaunch(const PodSpec& pod, const ContainerSpec& container,
                                             const ContainerPlace& place);

// The variables of this process that `process` pods inherit: who the user is, and where programs
// and Python packages are. Other variables may hold secrets.
std::map<std::string, std::string> InheritedEnvironment();

}  // namespace skiff::runtime
