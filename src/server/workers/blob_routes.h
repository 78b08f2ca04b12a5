// Takes the requests of blobs/blob_endpoint.h from the API's threads, and decides what a node may
// ask for.
//
// Threads: the Serve methods on any API thread, also during and after Stop.
#pragma once

#include <memory>
#include <string>

#include "apiserver/http/extra_routes.h"
#include "base/elastic_pool.h"
#include "base/gate.h"
#include "blobs/blob_endpoint.h"
#include "store/store.h"

namespace skiff::server {

// kPermissionDenied unless the request concerns a pod that is bound to the node.
absl::Status AuthorizeNodeBlobRequest(const store::Snapshot& state, const std::string& node,
                                      const http::Request& request);

class BlobRoutes final : public apiserver::http::ExtraRoutes {
 public:
  // Without a service, every request is kUnimplemented.
  explicit BlobRoutes(std::shared_ptr<blobs::BlobService> service);

  bool Serve(const apiserver::http::RoutedRequest& request) override;
  // For blobs::kBlobRoute. The caller has authenticated and authorized the request.
  void ServeInternal(blobs::BlobCaller caller, const std::shared_ptr<http::Exchange>& exchange,
                     Executor* loop);

  // Waits for the requests under way, and discards unfinished uploads. Stop the service first, and
  // the API's threads afterwards.
  void Stop();

 private:
  void Run(blobs::BlobCaller caller, std::string name_space,
           std::shared_ptr<http::Exchange> exchange, Executor* loop);

  Gate gate_;
  std::unique_ptr<blobs::BlobEndpoint> endpoint_;
  ElasticPool pool_{32};
  // The requests of others wait for members, so two members must not wait for each other's threads.
  ElasticPool member_pool_{32};
};

}  // namespace skiff::server
