// Removes what the nodes of a data directory have on this machine while no process runs them: pods,
// cgroups, mounts and networks. The names of these are hashes of the directory's path, so they are
// found without its files. No file of a volume is deleted.
//
// Threads: any but an event loop; calls block on the kernel.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/log.h"

namespace skiff::worker {

// Returns the beginning of the names of the nodes' cgroups below "skiff/". A node's index follows.
std::string CgroupPrefixOf(const std::string& data_dir);

// Whether a process runs a node of `data_dir` that has a network. The directory need not exist.
bool RunsNodesOf(const std::string& data_dir);

// Kills the pods and removes the rest. `data_dir` is spelled as the nodes spelled it, and need not
// exist. If it was renamed, this also removes what its nodes had under the former name. Returns the
// number of pods that were killed. After an error, as much as possible has been removed.
absl::StatusOr<int> RemoveLeftovers(const std::string& data_dir);

// Does the same for every node of this machine whose process and files are both gone. No cluster
// can adopt those pods, and they would run beside their replacements. Does nothing without root.
void RemoveAbandonedNodes(const Logger& logger);

}  // namespace skiff::worker
