// The contract between the local-path provisioner in the control plane and the kubelet.
//
// A local-path volume is a PersistentVolume with a `csi` source whose driver is built into the
// kubelet. The object holds no path of the node, so a data directory can be moved. The kubelet
// creates the directory when a pod first mounts the volume. The provisioner then sets
// kLocalPathUsedAnnotation, after which a missing directory means that data was lost.
//
// A kubelet may not watch or write PersistentVolumes, so deletion goes through annotations on its
// own Node. The control plane adds kDeleteRequestPrefix + handle, whose value is the shared
// directory or empty. The kubelet answers with kDeleteResultPrefix + handle, whose value is
// kDeleteSucceeded or an error message. The control plane then removes both.
//
// Threads: any. All functions are pure.
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "api/object.h"
#include "api/type_names.h"
#include "api/types.h"

namespace skiff::api {

inline constexpr char kLocalPathClass[] = "local-path";
// The provisioner of a StorageClass, and the driver of the volumes that it provisions.
inline constexpr char kLocalPathDriver[] = "local-path.skiff.dev";
// Keeps a PersistentVolume until its reclaim policy has been carried out.
inline constexpr char kLocalPathFinalizer[] = "local-path.skiff.dev/reclaim";
// On a PersistentVolume whose directory has been created.
inline constexpr char kLocalPathUsedAnnotation[] = "local-path.skiff.dev/used";
// A StorageClass parameter and volume attribute: a directory that all nodes share.
inline constexpr char kSharedDirectoryKey[] = "sharedDirectory";
// A StorageClass parameter and volume attribute: "true" gives a volume a file system of its size.
inline constexpr char kEnforceSizeKey[] = "enforceSize";
// A volume attribute: the node that holds a volume which is not shared.
inline constexpr char kVolumeNodeKey[] = "node";

inline constexpr char kDeleteRequestPrefix[] = "delete.local-path.skiff.dev/";
inline constexpr char kDeleteResultPrefix[] = "result.local-path.skiff.dev/";
inline constexpr char kDeleteSucceeded[] = "deleted";

struct LocalPathVolume {
  std::string handle;            // The name of the volume's directory.
  std::string node;              // Empty for a shared volume.
  std::string shared_directory;  // Empty for a volume on one node.
  bool enforces_size = false;
};

// Returns nothing if the volume has another source.
std::optional<LocalPathVolume> LocalPathOf(const corev1::PersistentVolume& volume);

// Returns whether `handle` has the form "pvc-UID", and so names a directory of the provisioner.
bool IsLocalPathHandle(absl::string_view handle);

// Returns whether the pod's status shows that a container, not a simulated one, had the volume.
bool HasMountedVolume(const corev1::Pod& pod, const corev1::Volume& volume);

// Returns why the provisioner cannot serve this claim of this class, or "" if it can.
std::string LocalPathRejection(const storagev1::StorageClass& storage_class,
                               const corev1::PersistentVolumeClaim& claim);

// Returns the built-in default StorageClass.
MessagePtr MakeLocalPathClass();

}  // namespace skiff::api
