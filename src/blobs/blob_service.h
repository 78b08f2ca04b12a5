// The blobs of one server: checks quotas, stores new blobs under a lease and with a second copy,
// and finds stored ones.
//
// Threads: any but the server's event loops, also several at once; the calls block.
#pragma once

#include <memory>
#include <string>

#include "base/gate.h"
#include "blobs/backup_access.h"
#include "blobs/blob_sweeper.h"

namespace skiff::blobs {

struct BlobServiceOptions {
  std::string data_dir;
  ServerAccess* server = nullptr;  // Outlives Stop.
  std::unique_ptr<Bucket> bucket;  // Optional.
  bool encrypts = false;
  bool has_peers = false;  // Other servers may share the cluster.
  absl::Duration sweep_period = absl::Seconds(3);
  Logger logger;
};

class BlobService final : public BlobStore,
                          public BackupAccess,
                          public std::enable_shared_from_this<BlobService> {
 public:
  // Starts no thread and creates no file in a cluster that has one server and no blobs.
  static absl::StatusOr<std::shared_ptr<BlobService>> Start(BlobServiceOptions options);
  explicit BlobService(BlobServiceOptions options);
  ~BlobService() override { Stop(); }

  // Ends the transfers, and waits for the calls under way. Later ones are kUnavailable. Idempotent.
  void Stop();

  absl::StatusOr<bool> AllNodesReadBlobs(const std::string& name_space) override;
  absl::StatusOr<std::unique_ptr<BlobWriter>> Create(const std::string& name_space, int64_t size,
                                                     Heartbeat heartbeat) override;
  absl::StatusOr<std::unique_ptr<BlobReader>> Open(const std::string& name_space,
                                                   const std::string& id,
                                                   Heartbeat heartbeat) override;
  absl::Status Renew(const std::string& name_space, const std::string& lease) override;
  absl::Status Release(const std::string& name_space, const std::string& lease) override;
  absl::StatusOr<std::vector<std::string>> StillNamed(const std::string& name_space,
                                                      const std::vector<std::string>& ids) override;

  std::shared_ptr<void> PauseDeletion() override { return sweeper_.Pause(); }
  absl::StatusOr<ExportedBlob> Export(const std::string& name_space,
                                      const std::string& id) override;

  // For other members: as Open, without asking them; and as BlobPeers::CopyHere.
  absl::StatusOr<std::unique_ptr<BlobReader>> OpenHere(const BlobRef& blob);
  absl::StatusOr<bool> CopyHere(const BlobRef& blob);

 private:
  class Writer;
  class Reader;

  // Runs `call` unless the service has stopped, and keeps Stop waiting meanwhile.
  template <typename Call>
  std::invoke_result_t<Call> Enter(Call call);
  absl::StatusOr<bool> NeedsCopies();
  absl::StatusOr<std::unique_ptr<BlobReader>> OpenAnywhere(const BlobRef& blob, bool asks_peers);
  absl::StatusOr<std::unique_ptr<BlobReader>> OpenGuarded(const BlobRef& blob, bool asks_peers);
  // Makes a sealed blob durable, unless it is already.
  absl::Status Store(const BlobRef& blob, StagedBlob* staged, bool replicates,
                     http::Cancellation* cancellation);

  const bool has_peers_;
  Gate gate_;
  http::Cancellation closing_;
  BlobRecords records_;
  BlobObjects objects_;
  std::unique_ptr<BlobPeers> peers_;  // Null after Stop, which so joins its threads.
  BlobSweeper sweeper_;
};

}  // namespace skiff::blobs
