// How commands without --kubeconfig, $KUBECONFIG or --data-dir find the user's running `skiff dev`
// or `skiff server`.
//
// Each such process keeps a record in ~/.kube/skiff.d/ and holds a POSIX lock on it. The kernel
// drops the lock however the process ends, so a record without a lock is stale.
//
// Threads: one at a time. The functions block on disk.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "client/remote/kubeconfig.h"

namespace skiff::cli {

// ~/.kube/skiff, where a cluster writes its kubeconfig by default.
std::string DefaultKubeconfigPath();

struct RunningCluster {
  std::string url;
  std::string data_dir;
  std::string kubeconfig_path;
  std::string kubeconfig;  // A copy, because another cluster may write to the same path.
};

// Publishes this process's cluster until it is destroyed.
class RunningClusterRecord {
 public:
  RunningClusterRecord() = default;
  ~RunningClusterRecord();
  // Call it once. Also removes stale records.
  absl::Status Publish(const RunningCluster& cluster);

 private:
  std::string path_;
  UniqueFd lock_;
};

// The record of the cluster that runs in `data_dir`, if this user has started it.
std::optional<RunningCluster> RunningClusterIn(const std::string& data_dir);

// client::LoadKubeconfig, except that the running cluster comes before ~/.kube/config.
// kFailedPrecondition: several run, and neither ~/.kube/skiff nor ~/.kube/config selects one.
absl::StatusOr<client::RestConfig> FindCluster(client::KubeconfigOptions options);

// `given`, or the directory of the running cluster. kFailedPrecondition: none runs, or several.
absl::StatusOr<std::string> FindRunningDataDir(const std::string& given);

// `given`, or $SKIFF_DATA_DIR, or the directory of the running cluster, or /var/lib/skiff.
absl::StatusOr<std::string> FindDataDir(const std::string& given);

}  // namespace skiff::cli
