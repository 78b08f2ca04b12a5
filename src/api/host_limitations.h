// The annotation in which a Node lists the features that its host lacks (base/missing_feature.h).
//
// Threads: any; pure.
#pragma once

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/object.h"
#include "base/missing_feature.h"

namespace skiff::api {

// The names of the features, separated by commas. A Node that lacks none has no such annotation.
inline constexpr char kHostLimitationsAnnotation[] = "skiff.dev/host-limitations";
// The pod condition that is true while a pod does not get what it asks for.
inline constexpr char kHostLimitationCondition[] = "skiff.dev/HostLimitation";

inline void SetMissingFeatures(const std::vector<MissingFeature>& missing,
                               metav1::ObjectMeta* node) {
  if (missing.empty()) {
    node->mutable_annotations()->erase(kHostLimitationsAnnotation);
    return;
  }
  (*node->mutable_annotations())[kHostLimitationsAnnotation] = absl::StrJoin(
      missing, ",", [](std::string* out, const MissingFeature& one) { out->append(one.feature); });
}

inline bool LacksFeature(const Object& node, absl::string_view feature) {
  const auto found = node.meta().annotations().find(kHostLimitationsAnnotation);
  if (found == node.meta().annotations().end()) return false;
  const std::vector<absl::string_view> names = absl::StrSplit(found->second, ',');
  return absl::c_linear_search(names, feature);
}

}  // namespace skiff::api
