// The mounts and device nodes of a container: their order, and those that it gets without asking.
// The rules are those of containerd's CRI plugin.
//
// Threads: any; calls may block on the disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/script.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

// Returns the path as an absolute one without ".", "..", repeated or trailing slashes.
std::string CleanMountPath(const std::string& path);

// Sorts parents before the mounts below them. Mounts of equal depth keep their order.
void SortMounts(std::vector<Mount>* mounts);

struct PlannedMount {
  enum class Kind {
    kPlain,        // A bind mount of `mount.source`, or a tmpfs if that is empty.
    kImageVolume,  // A VOLUME of the image; `mount.source` is an empty directory for it.
    kPodShm,       // The tmpfs that the shim holds for the pod.
  };
  Kind kind = Kind::kPlain;
  Mount mount;
};

// Returns the container's mounts with clean targets, parents first. If `with_defaults`, adds
// /dev/shm and the image's volumes unless the container mounts something at their paths or hides
// them under a read-only mount, and creates the volumes' directories below `dir`.
absl::StatusOr<std::vector<PlannedMount>> PlanMounts(const PodSpec& pod,
                                                     const ContainerSpec& container,
                                                     const Image& image, const std::string& dir,
                                                     bool with_defaults);

// The steps that open the sources of Bidirectional mounts. They run before the step "slave", while
// the mounts of the new namespace are still peers of the host's (mount_namespaces(7)).
void OpenSharedMountSources(const std::vector<PlannedMount>& mounts, Script* script);
// The steps that open the other sources. They run before pivot_root, while host paths resolve.
void OpenMountSources(const std::vector<PlannedMount>& mounts, Script* script);
// The steps that give image volumes their content. They run while the image is the only mount.
// With `keep`, empty ones also stay in the root file system.
void FillImageVolumes(const std::vector<PlannedMount>& mounts, bool keep, Script* script);
// The steps that mount everything in the container.
void AttachMounts(const std::vector<PlannedMount>& mounts, Script* script);

// The steps that copy the host's device nodes into the /dev of a privileged container.
void AddHostDevices(Script* script);

// Writes the file of each mount that has a `content` into `dir`, and makes it the mount's source.
absl::Status WriteInlineFiles(const std::string& dir, std::vector<Mount>* mounts);

}  // namespace skiff::runtime
