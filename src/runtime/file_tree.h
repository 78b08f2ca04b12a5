// Directories that a pod has filled, as deep and with names as long as it likes: one level below
// another, further than a path can name or a process has descriptors for.
//
// Threads: any; blocks, the longer the more files there are.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace skiff::runtime {

// Bytes of all that is below the directory, as du(1) counts them; 0 if it does not exist. What
// comes or goes meanwhile may be missing.
int64_t DiskUsage(const std::string& dir);

// Deletes what is there, of whatever kind, and all below it; never through a symbolic link. OK if
// there is nothing. Otherwise as much as can be is gone, and the error names what is left first.
// A mount point, even of a bind mount, is never entered: it stays, and the call fails.
absl::Status RemoveTree(const std::string& path);

// Gives the directory and all below it to the group, with read and write permission (fsGroup).
// Skips symbolic links and mount points. Continues after a file that cannot be changed, and returns
// the first such error. kUnavailable: the directory could not be read.
absl::Status GiveTreeToGroup(const std::string& dir, gid_t group);

// Returns whether something is mounted on the path. Does not wait for a network file system.
// A failure other than a missing path is stored in `*error`.
bool IsMountRoot(const std::string& path, absl::Status* error = nullptr);

// Returns whether the open file is on procfs, sysfs or a similar view of the kernel's state.
bool IsOnKernelFileSystem(int fd);

// Creates a directory for unrelated, short-lived subdirectories, and asks ext4 to spread them over
// its block groups (chattr +T). Without a journal, ext4 looks at every recently deleted inode of a
// group before it allocates one there. Best effort.
void MakeSpreadDirectory(const std::string& path);

}  // namespace skiff::runtime
