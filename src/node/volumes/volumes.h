// A pod's volumes on this machine: made before its containers, brought up to date while they run,
// removed with the pod. ConfigMaps, Secrets, downwardAPI and projected volumes are written as
// kubelet writes them: all of a version in a directory of its own, to which `..data` points, so
// that a reader sees the old files or the new ones and nothing between.
//
// Threads: any, one call at a time for a pod; calls block on the disk.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

// Makes, of the volumes that containers mount, what is not there yet, and updates what follows an
// object; where that is gone, the volume stays as it was. A volume's directory (or, for a
// hostPath, file) by its name. An error of which IsMountFailure is true says which volume cannot be
// made, and why: a ConfigMap, Secret or key does not exist, or it cannot be as asked. Without a
// `volumes_dir` (simulated pods) nothing is made, and only the errors of references are found.
absl::StatusOr<std::map<std::string, std::string>> MakeVolumes(const corev1::Pod& pod,
                                                               const PodPlaces& places,
                                                               const References& references);

// Creates the emptyDirs of a pod that may have CSI volumes, because some drivers write to them in
// NodePublishVolume. MakeVolumes reports any failure later.
void MakeEmptyDirsForDrivers(const corev1::Pod& pod, const PodPlaces& places);

// Returns the names of the volumes that a container has. The pod waits for no others.
std::set<std::string> UsedVolumes(const corev1::PodSpec& spec);

// Creates the directory of a pod's volumes and records. It is private, because it holds Secrets.
absl::Status MakeVolumesDir(const std::string& dir);

bool IsMountFailure(const absl::Status& status);

// Returns the real path (host_paths.h). Creates it if its type asks for that, and checks the type.
absl::StatusOr<std::string> SetUpHostPath(const corev1::HostPathVolumeSource& source,
                                          const PodPlaces& places);

// Brings those volumes that follow an object up to date. Volumes that cannot be (their object is
// gone) stay as they are; the error is the first one's.
absl::Status UpdateVolumes(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references);

// Returns the spec without a ServiceAccount volume that no container can mount on this node, so
// that no token is requested for it.
corev1::PodSpec MountableSpec(const corev1::Pod& pod, const PodPlaces& places);

// What the pod's volumes hold, as References has it.
std::vector<std::string> VolumeReferencesOf(const corev1::PodSpec& spec);

// Whether a volume shows fields of the pod itself.
bool ShowsPodFields(const corev1::PodSpec& spec);

// Takes a pod's volumes away: what is mounted there, then the files. OK if there is nothing.
absl::Status RemoveVolumes(const std::string& dir);

// open(2) of what is below the directory `volume` (openat2(2)). Invalid if that fails: errno says
// why, EXDEV that a link leads out of the volume.
UniqueFd OpenInVolume(int volume, const std::string& path, int flags);

// Shows a place inside a volume under the path `staging`, so that it can be mounted into a
// container: no link that a container puts into the volume leads out of it, also not in the moment
// of mounting. Makes directories that are missing.
absl::Status StageSubPath(const std::string& volume, const std::string& sub_path,
                          const std::string& staging);

// Where the containers of a pod have their places staged; and the end of it, once they have started
// and hold what they need.
std::string StagingDir(const std::string& volumes_dir);
absl::Status RemoveStaging(const std::string& volumes_dir);

}  // namespace skiff::node
