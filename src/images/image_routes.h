// The HTTP API of the ImageService. docs/images.md has the formats.
//
//   POST /api/v1/namespaces/NS/pods/POD/image?container=C&name=REFERENCE
//   POST /apis/images.skiff.dev/v1/namespaces/NS/builds
//
// RBAC authorizes both as "create" on their resources, and a build's pods are created as its user.
//
// Threads: Serve on any API thread.
#pragma once

#include "apiserver/http/extra_routes.h"
#include "images/image_service.h"

namespace skiff::images {

class ImageRoutes final : public apiserver::http::ExtraRoutes {
 public:
  // Both outlive the API's threads. `client` has all rights.
  ImageRoutes(ImageService* service, client::Client* client) : service_(service), client_(client) {}

  bool Serve(const apiserver::http::RoutedRequest& request) override;

  // Whether the request is a build, whose body may have any length.
  static bool IsBuild(const http::Request& request);

 private:
  absl::Status StartSnapshot(const apiserver::http::RoutedRequest& request);
  absl::Status StartBuild(const apiserver::http::RoutedRequest& request);

  ImageService* const service_;
  client::Client* const client_;
};

}  // namespace skiff::images
