// The annotations with which a pod asks for more isolation. They cannot change after its creation.
//
// Threads: any; pure.
#pragma once

#include "api/types.h"

namespace skiff::api {

// With the value "none", the pod has a network namespace with only loopback, and no address.
inline constexpr char kPodNetworkAnnotation[] = "skiff.dev/network";
inline constexpr char kNoNetwork[] = "none";
// With the value "true", a node rejects the pod if its host cannot enforce what the pod asks for.
inline constexpr char kStrictAnnotation[] = "skiff.dev/strict";

inline bool HasNoNetwork(const metav1::ObjectMeta& pod) {
  const auto found = pod.annotations().find(kPodNetworkAnnotation);
  return found != pod.annotations().end() && found->second == kNoNetwork;
}

inline bool IsStrict(const metav1::ObjectMeta& pod) {
  const auto found = pod.annotations().find(kStrictAnnotation);
  return found != pod.annotations().end() && found->second == "true";
}

inline bool WantsUserNamespace(const corev1::PodSpec& spec) {
  return spec.has_host_users() && !spec.host_users();
}

// Undoes changes to both annotations, for the subresources that may write other annotations.
inline void KeepIsolationAnnotations(const metav1::ObjectMeta& old, metav1::ObjectMeta* pod) {
  for (const char* key : {kPodNetworkAnnotation, kStrictAnnotation}) {
    if (const auto found = old.annotations().find(key); found != old.annotations().end()) {
      (*pod->mutable_annotations())[key] = found->second;
    } else if (pod->annotations().contains(key)) {
      pod->mutable_annotations()->erase(key);
    }
  }
}

}  // namespace skiff::api
