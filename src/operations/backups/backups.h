// The backups of an open cluster: their schedule, retention, events and metrics (docs/backups.md).
//
// Threads: any but an event loop. One backup runs at a time.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/certificate.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "blobs/backup_access.h"
#include "client/node_api.h"
#include "runtime/image/image_store.h"
#include "skiff/cluster.h"
#include "store/secret_keys.h"

namespace skiff::server {
class ControlPlane;
}  // namespace skiff::server

namespace skiff::operations {

// What a backup reads. All of it stays until Backups::Stop has returned.
struct BackupSources {
  server::ControlPlane* control_plane = nullptr;
  client::NodeDirectory* nodes = nullptr;
  runtime::ImageStore* images = nullptr;
  Executor* loop = nullptr;
  Metrics* metrics = nullptr;
  store::SecretKeys keys;
  TlsIdentity api_authority;
  blobs::BackupAccess* blobs = nullptr;  // Null: the cluster has none.
};

class Backups {
 public:
  // Reads `options.backup_config`. Returns null if that is empty. `home` is the data directory.
  static absl::StatusOr<std::shared_ptr<Backups>> Open(const ClusterOptions& options,
                                                       const std::string& home, Logger logger);
  virtual ~Backups() = default;

  virtual absl::Status Start(BackupSources sources) = 0;
  // Cancels a running backup, and waits for its post-hooks.
  virtual void Stop() = 0;
  // Makes a backup now, and returns its manifest. A partial backup is not an error here.
  virtual absl::StatusOr<std::string> Create() = 0;
  // Returns JSON with the configuration's path, the name of the cluster's last successful backup,
  // and the error of a later attempt. Does not wait for a running backup.
  virtual std::string Describe() = 0;
};

}  // namespace skiff::operations
