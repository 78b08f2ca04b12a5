// The blobs that the nodes of one process have fetched for their pods, each of them once.
//
// An entry is a directory with the file "file", or the archive "tree", and the overlay layers that
// were made from it. It stays while a pod uses it, and otherwise until nothing names its blob, it
// has been idle for long, or the disk is short. Entries are not synced, so a reboot makes them
// stale.
//
// Threads: any but an event loop, also several at once; the calls block.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/log.h"
#include "blobs/blob_store.h"
#include "blobs/periodic_task.h"
#include "blobs/tree_unpacker.h"

namespace skiff::blobs {

inline constexpr char kNodeCacheDir[] = "/blobs/cache";  // Below a data directory.

struct CacheRequest {
  std::string name_space;
  std::string blob;  // Empty if the content is `inline_blob`.
  std::string inline_blob = {};
  std::string member = {};  // Unless it is empty, the blob is an archive and this a path in it.
  bool is_tree = false;     // The member is ".", and the archive has no other entry.
};

// The cache keeps an entry while a copy of this exists.
struct CachedInput {
  std::string path;      // Of a file that nobody may write to.
  bool is_tree = false;  // The file is an archive of the directory ".".
  int64_t size = 0;
  std::shared_ptr<const std::string> entry;
};

struct NodeCacheOptions {
  std::string dir;
  std::shared_ptr<BlobStore> store;  // Null if the cluster has none.
  absl::Duration longest_idle = absl::Hours(24);
  bool empties_on_close = false;  // Of the entries that no pod uses.
  absl::Duration sweep_period = absl::Seconds(3);
  Logger logger = {};
};

class NodeCache {
 public:
  // Creates nothing until the first Fetch.
  explicit NodeCache(NodeCacheOptions options);
  ~NodeCache();

  const std::shared_ptr<BlobStore>& store() const { return options_.store; }

  // Returns the verified content. kNotFound: the blob or its member. kDataLoss. kResourceExhausted:
  // the disk is full. kUnavailable is worth another attempt.
  absl::StatusOr<CachedInput> Fetch(const CacheRequest& request, const Heartbeat& heartbeat);
  // Keeps the entry while `user_dir` exists, also for a later process.
  static absl::Status KeepFor(const CachedInput& input, const std::string& user_dir);
  // Returns a directory that has the input at `path`, a clean absolute one, and nothing else.
  absl::StatusOr<std::string> Layer(const CachedInput& input, const std::string& path,
                                    const FileOwner& owner, const Heartbeat& heartbeat = nullptr);

 private:
  struct Entry {
    std::weak_ptr<const std::string> users;
    bool busy = false;        // A thread is fetching it, adding a layer or deleting it.
    absl::Duration last_use;  // Monotonic.
  };

  std::shared_ptr<const std::string> Use(const std::string& name);
  // Runs `work` while no other thread works on the entry.
  absl::Status Exclusively(const std::string& name, const Heartbeat& heartbeat,
                           absl::FunctionRef<absl::Status()> work);
  absl::Status Download(const CacheRequest& request, const std::string& dir,
                        const Heartbeat& heartbeat);
  absl::Status MakeSpace(int64_t bytes);
  absl::Duration Sweep();
  // Returns the names of the entries that no pod uses, with their idle times.
  std::map<std::string, absl::Duration> Unused();
  void Evict(const std::string& name);

  const NodeCacheOptions options_;
  const std::string boot_;  // Ends the names of the entries of this boot.
  Mutex mutex_;
  CondVar released_;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mutex_);  // By "NAMESPACE.ID.MEMBER.BOOT".
  PeriodicTask sweeper_{[this] { return Sweep(); }};
};

}  // namespace skiff::blobs
