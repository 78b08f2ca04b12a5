// Pods that no node takes, though they were bound to one. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/types.h"

namespace skiff::node {

// What the status of such a pod, which has failed, says.
struct Refusal {
  std::string reason;   // "SysctlForbidden"
  std::string message;  // Names what is wrong, and what would be right.
};

// Whether both would listen on the same port of an address of the host.
bool HostPortsConflict(const corev1::ContainerPort& a, const corev1::ContainerPort& b);

// Nothing if the pod may run.
std::optional<Refusal> RefusalOf(const corev1::Pod& pod);

// Why that node, which has `others` already, does not take it: too little is left (OutOfcpu), the
// pod selects other nodes (NodeAffinity), … The first reason that a kubelet would give. The
// scheduler sees to that; a pod may also name its node itself.
std::optional<Refusal> RefusalBy(const corev1::Node& node, const corev1::Pod& pod,
                                 const std::vector<const corev1::Pod*>& others);

// Why it may not run beside `others`, which were there first: one of them has its host port.
std::optional<Refusal> RefusalBeside(const corev1::Pod& pod,
                                     const std::vector<const corev1::Pod*>& others);

}  // namespace skiff::node
