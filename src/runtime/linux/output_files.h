// Reads the files that a container has left in its own layer or private directory.
//
// The container chose their names, kinds and sizes. No symbolic link is followed, no mount is
// entered, only regular files are opened, and the limits are checked before anything is read.
//
// Threads: any; blocks on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace skiff::runtime {

// Returns `path` as a clean absolute path, where a relative one starts at `cwd`.
std::string ContainerPath(const std::string& cwd, const std::string& path);

struct OutputRoot {
  std::string dir;       // On the host; it stands for the container's "/".
  std::string cwd;       // In the container.
  bool on_host = false;  // The container could make hard links to the host's files there.
  std::vector<std::string> lower_dirs = {};  // The layers of its inputs, below `dir`.
  std::string lower_marker = {};  // Unless it is empty, they count only if this file exists.
};
// Writes a record into `files_dir` (ContainerFiles::dir), for ReadOutputs.
absl::Status RecordOutputRoot(const std::string& files_dir, const OutputRoot& root);
// Has only the layers that count. Without a record, `dir` is empty.
absl::StatusOr<OutputRoot> ReadOutputRootRecord(const std::string& files_dir);

// Checks that the files of a container that has run are as it left them. kNotFound: they are gone,
// or the host rebooted before they were synced. Other errors are worth a retry.
absl::Status CheckOutputsSurvived(const std::string& files_dir);

struct OutputFile {
  std::string path;  // As it was asked for; for a file in a directory, with the rest appended.
  std::string content;
  std::string error;        // If not empty, why it was not read.
  bool over_limit = false;  // That was `max_bytes` or `max_files`.
};
// Returns each of `paths` that is a file, and every file below those that are directories, in a
// fixed order. Call before the pod is stopped. An error is the node's own, and worth a retry.
absl::StatusOr<std::vector<OutputFile>> ReadOutputs(const std::string& files_dir,
                                                    const std::vector<std::string>& paths,
                                                    int64_t max_bytes, size_t max_files);

}  // namespace skiff::runtime
