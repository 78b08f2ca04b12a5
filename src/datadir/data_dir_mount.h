// Notices that the file system of a data directory is not mounted. What is left under the mount
// point looks like a new data directory, so the mount point is recorded elsewhere: in
// $XDG_STATE_HOME/skiff/mounts/, by default below ~/.local/state.
//
// Threads: any; blocks on the disk.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/status.h"
#include "base/log.h"

namespace skiff::datadir {

// Returns the absolute path without symbolic links or a final slash. It need not exist.
std::filesystem::path ResolvedPath(const std::string& path);
// Returns the nearest mount point at or above `path`.
std::string MountPointAbove(const std::string& path);

// Records the mount point above `data_dir`, unless the record would be on the same file system.
void RecordDataDirMount(const std::string& data_dir, const Logger& logger);

// kFailedPrecondition: `data_dir` holds no cluster, and its recorded mount point is not mounted.
absl::Status CheckDataDirMounted(const std::string& data_dir);

void ForgetDataDirMount(const std::string& data_dir);

// Whether the directory has the store or the identity of a server or a worker.
bool HoldsCluster(const std::string& data_dir);

}  // namespace skiff::datadir
