// Keeps a server's stored objects in line with the records: deletes what nothing names and what has
// expired, copies what this member lacks, and rewrites what belongs in the bucket or in another
// form of encryption.
//
// A writer creates its lease before it stores an object. A sweep lists the objects first and reads
// the records second, so an object that it finds unnamed has no writer either.
//
// Threads: any. The sweeps run on threads of their own.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <string>

#include "base/log.h"
#include "blobs/blob_peers.h"
#include "blobs/periodic_task.h"

namespace skiff::blobs {

class BlobSweeper {
 public:
  struct Parts {
    ServerAccess* server;
    BlobRecords* records;
    BlobObjects* objects;
    BlobPeers* peers;
    http::Cancellation* closing;
  };

  // The parts outlive Stop. `has_peers` says whether other servers may store blobs.
  BlobSweeper(Parts parts, bool has_peers, absl::Duration period, Logger logger)
      : parts_(parts), has_peers_(has_peers), period_(period), logger_(std::move(logger)) {}

  // Sweeps go on until there are no blobs.
  absl::Status Wake() { return deletion_.RunWithin(period_); }
  void Stop();
  // As BackupAccess::PauseDeletion. The result may outlive this object.
  std::shared_ptr<void> Pause();

 private:
  absl::Duration Sweep();
  absl::Status DeleteUnnamed(const std::vector<StoredObject>& local, const NamedBlobs& stale);
  absl::Duration Repair();
  absl::Status RepairBlobs();
  absl::Status RewriteBucket();
  absl::Status Rewrite(const StoredObject& object) const;
  void Report(const char* action, const absl::Status& status, std::string* last) const;

  const Parts parts_;
  const bool has_peers_;
  const absl::Duration period_;
  const Logger logger_;
  const std::shared_ptr<std::atomic<int>> pauses_ = std::make_shared<std::atomic<int>>(0);

  // Of the deleting thread.
  std::set<BlobRef> named_before_;
  absl::Duration next_bucket_listing_ = -absl::InfiniteDuration();  // Monotonic.
  absl::Duration next_bucket_cleanup_ = -absl::InfiniteDuration();
  std::string last_deletion_error_;
  // Of the repairing thread.
  std::string last_repair_error_;
  absl::Duration next_repair_ = -absl::InfiniteDuration();
  bool bucket_is_rewritten_ = false;

  std::atomic<bool> bucket_changed_ = false;
  // A copy may take long, and must not hold up deletions.
  PeriodicTask repair_{[this] { return Repair(); }};
  PeriodicTask deletion_{[this] { return Sweep(); }};
};

}  // namespace skiff::blobs
