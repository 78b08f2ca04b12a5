// What a container's process does on its way from the head to the container's program.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/cgroup.h"
#include "runtime/linux/script.h"
#include "runtime/linux/seccomp.h"
#include "runtime/linux/user.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

// A pod keeps its shim across upgrades of Skiff, and a shim rejects steps that it does not know.
// The pod's record names the version; a record without one means 1. Version 2 adds the steps
// pod-shm, image-volume, node and console, version 3 overlay-dev, and version 4 setns-after-fork.
// Version 5 reserves space for records, answers the order "records" and rotates logs.
// Version 6 adds the steps of head/hooks.c.
// Version 7 enforces limits (head/run_limits.h), and answers the orders "stop" and "deadline".
// Version 8 answers the order "attach-next", and adds the step terminal-size.
// The steps of head/pod_root.c are for pods with a user namespace, whose shims all know them.
inline constexpr int kShimVersion = 8;

// What both kinds of container need to know of their place.
struct ContainerPlace {
  std::string dir;                    // Of this attempt: made, empty, absolute.
  std::string group;                  // Its v2 control group's directory,
  std::vector<std::string> v1_tasks;  // and the files by which it joins the others.
  std::string mount_points_dir;       // For MountPointLayer; shared by the runtime's pods.
  std::vector<Cgroups::View> cgroup_views;
  bool host_network = false;
  SeccompFilters* filters = nullptr;
  int shim_version = kShimVersion;
  // Only without root: how many IDs the pod's user namespace maps (0 if it has none), and the
  // default environment of `process` containers.
  int64_t mapped_ids = 0;
  std::map<std::string, std::string> process_env;
};

// Whose process numbers a container sees.
enum class Pids { kOwn, kPods, kHosts, kTargets };

struct Launch {
  Script script;
  // The part of it that every further program in the container begins with as well: directory,
  // rights and environment.
  Script program;
  // In a pod with a user namespace: the steps that mount the root, for the host's root to execute.
  Script root_script;
  unsigned long namespaces = 0;  // CLONE_NEW… of the container's own.
  Pids pids = Pids::kOwn;
  std::string image_id;
  std::string repository_digest;
  ContainerUser user;
  std::string stop_signal;  // As the image spells it.
};

// A container of an image: an overlay root, the usual mounts, dropped rights. kNotFound: no such
// image; kFailedPrecondition, kInvalidArgument: it cannot run as asked.
absl::StatusOr<Launch> LinuxLaunch(const PodSpec& pod, const ContainerSpec& container,
                                   const ContainerPlace& place, const ImageStore& images);

// A program of this machine, as an ordinary user, in a pid namespace and cgroup of its own.
absl::StatusOr<Launch> ProcessLaunch(const PodSpec& pod, const ContainerSpec& container,
                                     const ContainerPlace& place);

// The steps that put it into its control groups.
void JoinGroups(const ContainerPlace& place, Script* script);

// CLONE_NEW… of a container's own, and whose pids it has.
void ChooseNamespaces(const PodSpec& pod, const ContainerSpec& container, Launch* launch);

// The steps that take rights away, for a user with the capabilities of `mask`. After execve only
// root and programs with file capabilities have them. Without `user` the IDs stay.
absl::Status AddRights(const ContainerSpec& container, const std::optional<User>& user,
                       uint64_t mask, SeccompFilters* filters, Script* script);
absl::Status AddSeccompFilter(const ContainerSpec& container, uint64_t mask,
                              SeccompFilters* filters, Script* script);

// The mounts of a `process` container, onto paths that the host has.
// `device_layer` is a result of HostDeviceLayer, or empty to copy the host's /dev.
absl::Status AddHostMounts(const ContainerSpec& container, Script* script,
                           const std::string& device_layer = "");

// Hides the sockets through which the C library asks the host's daemons to resolve names.
void MaskHostResolvers(Script* script);

void AddEnvironment(const std::vector<std::pair<std::string, std::string>>& env, Script* script);

// The arguments, and execve: the end of every script.
void AddArguments(const std::vector<std::string>& argv, Script* script);

}  // namespace skiff::runtime
