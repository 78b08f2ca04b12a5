// The features that a pod needs its kubelet to enforce, and that a kubelet declares in its Node's
// status.declaredFeatures (docs/workers.md). An older kubelet ignores a field or annotation that it
// does not know, so each one that isolates or limits has a row in the table of node_features.cc.
//
// Threads: any; the functions are pure.
#pragma once

#include <bitset>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "api/object.h"

namespace skiff::client {

// A pod annotation. With "true", what the containers write below a VOLUME of their image is part of
// their root file system, and so of an image that is saved from it.
inline constexpr char kKeepVolumesAnnotation[] = "skiff.dev/keep-volumes";

// Returns an object, or null.
using FindObject = absl::FunctionRef<api::ObjectPtr(
    const api::ResourceInfo& resource, absl::string_view name_space, absl::string_view name)>;

struct PodWithClaims {
  const corev1::Pod& pod;
  FindObject find;  // For its claims, and their volumes and storage classes.
};

struct NodeFeature {
  enum Flags {
    kIn02 = 1,      // Skiff 0.2.0 enforced it before kubelets declared features.
    kStandard = 2,  // It is part of Kubernetes, so a Node that is not Skiff's has it.
    kEvicts = 4,    // A pod that is already on a node without it is deleted, not only warned.
  };
  const char* name;
  const char* request;  // What the pod asks for, for messages.
  bool (*needed)(const PodWithClaims& subject);
  int flags = 0;
};

// Bit N stands for row N of NodeFeatures().
using NodeFeatureSet = std::bitset<64>;

absl::Span<const NodeFeature> NodeFeatures();

// Adds every feature to status.declaredFeatures, and sorts that list.
void DeclareNodeFeatures(corev1::NodeStatus* status);
bool HasSkiffKubelet(const corev1::Node& node);
NodeFeatureSet FeaturesLackedBy(const corev1::Node& node);
NodeFeatureSet FeaturesNeededBy(const corev1::Pod& pod, FindObject find);
// The same without those that only the pod's claims need.
NodeFeatureSet FeaturesNeededBy(const corev1::Pod& pod);

// Returns a message with the node, the features and the remedy.
std::string DescribeLackedFeatures(const std::string& node, NodeFeatureSet features);

}  // namespace skiff::client
