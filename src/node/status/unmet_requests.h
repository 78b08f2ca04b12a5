// Finds what a pod or a Service asks for that a host cannot provide.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "api/types.h"
#include "base/missing_feature.h"

namespace skiff::node {

struct UnmetRequest {
  std::string effect;  // "the memory limit of container "web" is not enforced"
  MissingFeature cause;
  bool rejects = false;  // The pod must not run without it, strict or not.

  // The effect, its cause and the remedy.
  std::string Message() const;
};

// Null if `missing` does not list the feature.
const MissingFeature* FindMissing(const std::vector<MissingFeature>& missing,
                                  absl::string_view feature);

std::vector<UnmetRequest> UnmetRequestsOf(const corev1::Pod& pod,
                                          const std::vector<MissingFeature>& missing);
// The requests that only a pod with an image can be granted. `rootless`: Skiff runs without root.
std::vector<UnmetRequest> UnmetIsolationOf(const corev1::Pod& pod,
                                           const std::vector<MissingFeature>& missing,
                                           bool has_image, bool rootless);
std::vector<UnmetRequest> UnmetRequestsOf(const corev1::Service& service,
                                          const std::vector<MissingFeature>& missing);

}  // namespace skiff::node
