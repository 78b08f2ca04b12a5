// The state of a server's manifest directory, as a ConfigMap in kube-system for the dashboard.
//
// Threads: any but an event loop's; the function blocks on the API.
#pragma once

#include "operations/manifests/manifest_directory.h"

namespace skiff::operations::manifests {

// Writes the state if it has changed, and every five minutes, so that a reader can recognize a
// server that has stopped reporting. Deletes the states of servers that have left the cluster.
absl::Status PublishDirectoryStatus(const ManifestDirectoryOptions& options,
                                    const ManifestFiles& files, const Problems& problems);

}  // namespace skiff::operations::manifests
