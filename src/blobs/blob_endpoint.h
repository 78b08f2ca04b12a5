// The server's side of transfers over HTTPS. The caller has authorized the request.
//
// Users send these to /api/v1/namespaces/NS/secrets, so that RBAC, audit and flow control treat a
// write as "create" and a read as "list" on Secrets. Nodes and members send them to kBlobRoute,
// with the parameter namespace. Every request but `read` is a POST.
//
//   ?blob=status                          "true" if every node fetches blobs
//   ?blob=begin&size=N                    the name of a new upload
//   ?blob=write&upload=U&offset=N         appends the body; repeating the last chunk does nothing
//   ?blob=finish&upload=U&offset=N        "ID LEASE", or an empty body: ask again
//   ?blob=end&upload=U                    forgets the upload, and discards it unless it is finished
//   ?blob=renew&lease=L, ?blob=release&lease=L
//   ?blob=read&id=ID&offset=N&bytes=N     at most 4 MiB
//   ?blob=named                           nodes: those IDs in the body's lines that are still named
//   ?blob=copy&id=ID                      members: "done" once this server has the blob, or empty
//
// A response has its absl::StatusCode in kBlobCodeHeader, and an error its message as the body.
//
// Threads: any but an event loop, also several at once. Handle blocks.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/elastic_pool.h"
#include "blobs/blob_service.h"
#include "blobs/periodic_task.h"
#include "http/message.h"

namespace skiff::blobs {

inline constexpr char kBlobRoute[] = "/skiff/v1/blobs";
inline constexpr char kBlobOperationParameter[] = "blob";
inline constexpr char kBlobCodeHeader[] = "Skiff-Status-Code";
inline constexpr size_t kUploadChunkBytes = 2 << 20;

enum class BlobCaller { kUser, kNode, kMember };

class BlobEndpoint {
 public:
  explicit BlobEndpoint(std::shared_ptr<BlobService> service) : service_(std::move(service)) {}

  http::Response Handle(BlobCaller caller, const std::string& name_space,
                        const http::Request& request);
  static http::Response ResponseOf(absl::StatusOr<std::string> result);

 private:
  struct Upload;

  absl::StatusOr<std::string> Dispatch(BlobCaller caller, const std::string& name_space,
                                       const http::Request& request);
  absl::StatusOr<std::string> Read(BlobCaller caller, const std::string& name_space,
                                   const http::Request& request);
  absl::StatusOr<std::string> Begin(const std::string& name_space, int64_t size);
  absl::StatusOr<std::string> Continue(const std::string& name_space, const http::Request& request);
  absl::StatusOr<std::string> Finish(const std::shared_ptr<Upload>& upload);
  // Discards the uploads whose clients are gone.
  absl::Duration Expire();

  const std::shared_ptr<BlobService> service_;
  Mutex mutex_;
  // By namespace and name.
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Upload>> uploads_
      ABSL_GUARDED_BY(mutex_);
  ElasticPool finishers_{64};
  PeriodicTask expiry_{[this] { return Expire(); }};
};

}  // namespace skiff::blobs
