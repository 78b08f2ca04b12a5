// Finds the image that a build starts from.
//
// Threads: any but the loop's; blocks.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/image/image_puller.h"

namespace skiff::images {

struct BaseImageRequest {
  std::string reference;
  // Is called only if the store's image is not open to all, or a registry must be asked.
  std::function<absl::StatusOr<std::vector<runtime::RegistryCredential>>()> credentials;
  bool pull = false;  // Asks the registry even if the store has pulled the image before.
};

// Pulls the image if the store lacks it, or if the credentials do not give access to it. A loaded
// or built image is never pulled.
absl::StatusOr<runtime::Image> FindBaseImage(
    runtime::ImagePuller* puller, const BaseImageRequest& request, http::Cancellation* cancellation,
    const std::function<void(const std::string&)>& progress);

}  // namespace skiff::images
