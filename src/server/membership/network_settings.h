// Resolves the network options of a cluster against the settings that it was created with.
//
// A data directory keeps settings other than the defaults in network.json. A new member takes them
// from its join token, and a restored cluster from its snapshot.
//
// Threads: any; the functions block on the disk.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/cluster_network.h"
#include "skiff/cluster.h"

namespace skiff::server {

// Returns the settings that the cluster runs with, and stores them if the cluster is new. `home` is
// the absolute path of the data directory. kInvalidArgument: an option is malformed.
// kFailedPrecondition: an option differs from what the cluster was created with. kDataLoss:
// network.json is damaged.
//
// If the cluster was created without cluster_cidr, that option is returned unchecked: the nodes
// store the pod range that they chose, and compare it.
absl::StatusOr<api::ClusterNetwork> ResolveNetwork(const ClusterOptions& options,
                                                   const std::string& home);

// As ResolveNetwork, for a cluster with the `stored` settings, or a new one. Touches no file.
absl::StatusOr<api::ClusterNetwork> NetworkOf(const ClusterOptions& options,
                                              const std::optional<api::ClusterNetwork>& stored);

// Verifies the snapshot file, and returns its settings.
absl::StatusOr<api::ClusterNetwork> NetworkOfSnapshot(const std::string& snapshot_path);
// Verifies the snapshot file and stores its settings in the data directory `home`.
absl::Status RestoreNetwork(const std::string& snapshot_path, const std::string& home);

}  // namespace skiff::server
