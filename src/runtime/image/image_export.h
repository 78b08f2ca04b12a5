// Writes stored images as an archive, or pushes them to a registry.
//
// The store keeps layers unpacked, so they are packed again. The files are the same, but the
// digests of the layers and the image's ID may differ from those that it was pulled with.
//
// Threads: any; blocks.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/image_reference.h"
#include "runtime/image/image_store.h"
#include "runtime/image/registry_config.h"

namespace skiff::runtime {

// Writes a tar that is both an OCI layout and a `docker save` archive to `fd`, which may be a pipe.
// kNotFound: a reference; nothing is written then.
absl::Status SaveImages(ImageStore* store, const std::vector<std::string>& references, int fd,
                        http::Cancellation* cancellation);

struct PushRequest {
  std::string image;  // In the store.
  ImageReference destination;
  std::vector<RegistryCredential> credentials;  // Are tried before those of the RegistryConfig.
  std::function<void(const std::string& line)> progress;
  size_t* manifest_bytes = nullptr;  // Optional; gets the size of the manifest.
};

// Returns the digest of the manifest. Mirrors are not used. The errors are RegistrySession's.
absl::StatusOr<std::string> PushImage(ImageStore* store, const RegistryConfig& config,
                                      const PushRequest& request, http::Cancellation* cancellation);

}  // namespace skiff::runtime
