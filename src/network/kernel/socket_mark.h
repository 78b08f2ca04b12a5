// Marks the sockets that a cgroup's processes create, so that a routing rule can tell them apart.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace skiff::network {

// Attaches a BPF program to the cgroup v2 directory `cgroup`, in place of an earlier one. From then
// on, until the cgroup is removed, its processes' new sockets in the calling thread's network
// namespace get SO_MARK `mark`.
absl::Status MarkSocketsOfCgroup(const std::string& cgroup, uint32_t mark);

}  // namespace skiff::network
