// Rules about PersistentVolumes and their claims that admission, the binder, the scheduler and the
// kubelet share.
//
// Threads: any. All functions are pure.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "api/object.h"
#include "api/quantity.h"
#include "api/type_names.h"
#include "api/types.h"

namespace skiff::api {

inline constexpr char kBindCompletedAnnotation[] = "pv.kubernetes.io/bind-completed";
inline constexpr char kBoundByControllerAnnotation[] = "pv.kubernetes.io/bound-by-controller";
inline constexpr char kProvisionedByAnnotation[] = "pv.kubernetes.io/provisioned-by";
inline constexpr char kSelectedNodeAnnotation[] = "volume.kubernetes.io/selected-node";
inline constexpr char kProvisionerAnnotation[] = "volume.kubernetes.io/storage-provisioner";
// The provisioner of a StorageClass whose volumes are all created by hand.
inline constexpr char kNoProvisioner[] = "kubernetes.io/no-provisioner";

// Returns the value of an annotation, or "" if it is absent.
std::string AnnotationValue(const metav1::ObjectMeta& meta, const std::string& key);

// The name and labels of a node. Both must outlive this view.
struct NodeIdentity {
  const std::string& name;
  const google::protobuf::Map<std::string, std::string>& labels;
};

// The beta annotation takes precedence over spec.storageClassName.
std::string StorageClassNameOf(const corev1::PersistentVolumeClaim& claim);
std::string StorageClassNameOf(const corev1::PersistentVolume& volume);

// Returns the name of the default class, or "". Of several, the newest wins, and then the first in
// `classes`. The built-in local-path class wins only if there is no other default.
std::string DefaultStorageClassName(const std::vector<ObjectPtr>& classes);

bool WaitsForFirstConsumer(const storagev1::StorageClass& storage_class);
Quantity RequestedStorage(const corev1::PersistentVolumeClaim& claim);
Quantity StorageCapacity(const corev1::PersistentVolume& volume);

// Returns the claim behind a persistentVolumeClaim or ephemeral volume, or "" for other volumes.
std::string ClaimNameOf(const corev1::Pod& pod, const corev1::Volume& volume);
bool HasClaims(const corev1::PodSpec& spec);
// An ephemeral volume may only use a claim that its pod controls.
bool IsClaimOwnedBy(const corev1::PersistentVolumeClaim& claim, const corev1::Pod& pod);

// Returns whether the volume's claimRef names this claim. A claimRef without a UID matches by name.
bool IsReservedFor(const corev1::PersistentVolume& volume,
                   const corev1::PersistentVolumeClaim& claim);
// Returns a copy of the volume whose claimRef names the claim.
std::unique_ptr<corev1::PersistentVolume> ReserveFor(const corev1::PersistentVolume& volume,
                                                     const corev1::PersistentVolumeClaim& claim);

bool VolumeAllowsNode(const corev1::PersistentVolume& volume, const NodeIdentity& node);
// Returns the class's allowedTopologies as a node selector, which has no terms if all are allowed.
corev1::NodeSelector TopologySelectorOf(const storagev1::StorageClass& storage_class);
bool ClassAllowsNode(const storagev1::StorageClass& storage_class, const NodeIdentity& node);

// Returns why the volume's class, size or modes do not satisfy the claim, or "" if they do.
std::string VolumeMismatch(const corev1::PersistentVolume& volume,
                           const corev1::PersistentVolumeClaim& claim);
// As VolumeMismatch, but also checks the claim's selector and that the volume is available.
std::string WhyNotCandidate(const corev1::PersistentVolume& volume,
                            const corev1::PersistentVolumeClaim& claim);

// Returns the volumes that the claim may bind to, smallest first. If a volume is reserved for the
// claim, returns only that one.
std::vector<ObjectPtr> MatchingVolumes(const corev1::PersistentVolumeClaim& claim,
                                       const std::vector<ObjectPtr>& volumes);

}  // namespace skiff::api
