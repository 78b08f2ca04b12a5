// Serves the images that were loaded from files on this server to the cluster's other nodes. Pulled
// images are not served, because they may need a pull secret.
//
// Threads: Serve on any API thread. Its own threads start with the first request; destroy it after
// the API threads have stopped and before their loops are destroyed.
#pragma once

#include <memory>

#include "base/mutex.h"
#include "base/uv_executor.h"
#include "http/message.h"
#include "runtime/image/image_store.h"

namespace skiff::server {

class ImageServer {
 public:
  explicit ImageServer(const runtime::ImageStore* store) : store_(store) {}

  // Answers an authorized request for client::kImageRoute.
  void Serve(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);

 private:
  const runtime::ImageStore* const store_;
  Mutex mutex_;
  std::unique_ptr<ThreadPool> pool_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::server
