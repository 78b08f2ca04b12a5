// Saves the files of a container on any node as an image in this server's store.
//
// Threads: any but the loop's; blocks.
#pragma once

#include <functional>
#include <string>

#include "client/node_api.h"
#include "runtime/image/image_puller.h"
#include "sdk/images/image_config.h"
#include "sdk/objects/objects.h"

namespace skiff::images {

// What one build or snapshot works with. Everything outlives it.
struct ImageTask {
  runtime::ImagePuller* puller = nullptr;
  client::NodeDirectory* nodes = nullptr;
  Executor* loop = nullptr;
  sdk::Objects* objects = nullptr;  // With the caller's rights.
  http::Cancellation* cancellation = nullptr;
  std::function<void(const std::string& text)> progress;  // Never empty.
  bool is_trusted = true;  // False if it runs for a user whom RBAC limits.

  runtime::ImageStore* store() const { return puller->store(); }
};

// The new image has the layers and the config of the container's image, and one more layer.
// `description` goes into its history. Returns its reference; the errors are those of
// client::NodeApi::ExportContainer and of the store. `edit` may change the finished config.
absl::StatusOr<std::string> SnapshotContainer(
    const ImageTask& task, const corev1::Pod& pod, const std::string& container,
    const std::string& description, const sdk::ImageNaming& naming,
    const std::function<void(sdk::ImageConfig*)>& edit = nullptr);

// Adds only the container's changes to `staging`, and returns their diff ID. `filter` may be empty.
absl::StatusOr<std::string> ExportContainerChanges(const ImageTask& task, const corev1::Pod& pod,
                                                   const std::string& container,
                                                   const runtime::Staging& staging,
                                                   const runtime::EntryFilter& filter);

}  // namespace skiff::images
