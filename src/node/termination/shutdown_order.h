// The order in which a stopping node ends its pods. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/object.h"

namespace skiff::node {

struct ShutdownCandidate {
  std::string uid;
  const corev1::PodSpec* spec = nullptr;
  bool has_csi_volumes = false;  // Those of the built-in driver do not count.
};

// Returns the UIDs in groups that stop one after another, lowest priority first. Many storage
// drivers have no priority class, so a pod with a Bidirectional hostPath mount also follows the
// other pods of its priority, and all ordinary pods that have CSI volumes.
std::vector<std::vector<std::string>> ShutdownGroups(const std::vector<ShutdownCandidate>& pods);

}  // namespace skiff::node
