// Copies blobs between the members of a control plane that has no bucket. A member asks the others
// to copy a new blob, and they read it from whichever member has it.
//
// Threads: any, also several at once; the calls block.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/elastic_pool.h"
#include "blobs/blob_objects.h"
#include "blobs/remote_blob_store.h"

namespace skiff::blobs {

class BlobPeers {
 public:
  // All three outlive this object.
  BlobPeers(ServerAccess* server, BlobObjects* objects, http::Cancellation* closing)
      : server_(server), objects_(objects), closing_(closing) {}

  // Returns whether there are other members. kUnimplemented: none of them can take a copy.
  // kUnavailable: none can now, but the cluster needs one of them anyway.
  absl::StatusOr<bool> NeedsCopies();
  // Returns once another member has the blob on its disk. The sweeps of the rest fetch it.
  absl::Status Replicate(const BlobRef& blob, http::Cancellation* cancellation);
  // kNotFound: every member has answered, and none has the blob.
  absl::StatusOr<std::unique_ptr<BlobReader>> Open(const BlobRef& blob);
  // Begins to copy the blob to this member unless it has it, and waits a moment. Returns whether it
  // is here.
  absl::StatusOr<bool> CopyHere(const BlobRef& blob);

 private:
  struct Copy {
    std::optional<absl::Status> result;
  };

  BlobTransport TransportTo(const std::string& address);
  // The member that answered last comes first.
  absl::StatusOr<std::vector<std::string>> Addresses();
  void Prefer(const std::string& address);

  ServerAccess* const server_;
  BlobObjects* const objects_;
  http::Cancellation* const closing_;
  Mutex mutex_;
  CondVar copied_;
  std::string preferred_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, BlobTransport> transports_ ABSL_GUARDED_BY(mutex_);  // By address.
  std::map<BlobRef, std::shared_ptr<Copy>> copies_ ABSL_GUARDED_BY(mutex_);
  ElasticPool pool_{16};
};

}  // namespace skiff::blobs
