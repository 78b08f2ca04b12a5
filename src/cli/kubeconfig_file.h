// Adds a cluster to a kubeconfig file that may describe others, as kind does.
//
// Threads: any. The functions block on disk.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace skiff::cli {

// kInvalidArgument if `path` has content that MergeIntoKubeconfig would not accept.
absl::Status CheckKubeconfigFile(const std::string& path);

// Adds the clusters, users and contexts of `kubeconfig` to the file in place of those with the same
// names, and takes over its current-context. Everything else but comments stays. The file is made
// if it is missing, is replaced atomically under kubectl's lock file, and gets mode 0600.
// kResourceExhausted: the disk is full, and the file is as it was.
absl::Status MergeIntoKubeconfig(const std::string& path, const std::string& kubeconfig);

}  // namespace skiff::cli
