// Keeps a cluster in step with a directory of manifests and image archives
// (docs/manifest-directory.md). It polls, because inotify misses network file systems, mounts and
// the targets of symbolic links.
//
// Threads: Open, Start and the destructor belong to the owner. The work runs on a thread of its
// own, in real time also when the cluster has a virtual clock.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/mutex.h"
#include "base/thread.h"
#include "operations/manifests/archive_importer.h"
#include "operations/manifests/manifest_files.h"
#include "operations/manifests/object_applier.h"

namespace skiff::operations::manifests {

struct ManifestDirectoryOptions {
  std::string directory;
  std::string data_dir;
  std::string server;  // The member's name; empty in a cluster without members.
  // Returns whether another server is known to have left the cluster. May block.
  std::function<bool(const std::string& server)> has_left;
  sdk::Objects* objects = nullptr;
  ServerCaller call_server;
  Metrics* metrics = nullptr;
  Logger log;
};

class ManifestDirectory {
 public:
  // Imports the images, so that the pods of a restored cluster find them when the nodes start.
  // Fails if the directory cannot be read and this data directory has never used it.
  static absl::StatusOr<std::unique_ptr<ManifestDirectory>> Open(ManifestDirectoryOptions options);

  ManifestDirectory(ManifestDirectoryOptions options, std::unique_ptr<runtime::ImageStore> images);
  // Waits for the call to the API or the import that is in progress.
  ~ManifestDirectory();

  // Starts the thread, and waits at most `patience` for its first pass.
  absl::Status Start(absl::Duration patience);

 private:
  void Run();
  void Poll();
  void Sync(const DirectoryScan& previous, bool quiet);
  bool Stopping();

  const ManifestDirectoryOptions options_;
  const std::unique_ptr<runtime::ImageStore> images_;
  Reporter reporter_;
  ArchiveImporter importer_;
  ManifestFiles files_;
  DirectoryScan scan_;
  std::map<std::string, std::string> synced_archives_;
  // Times are of the monotonic clock.
  absl::Duration changed_at_;
  absl::Duration next_sync_;
  absl::Duration retry_delay_;
  bool prune_waits_ = false;
  bool status_published_ = true;

  Mutex mutex_;
  CondVar changed_;
  bool polled_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<TaskThread> thread_;
};

}  // namespace skiff::operations::manifests
