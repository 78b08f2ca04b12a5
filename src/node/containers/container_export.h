// The node's side of client::NodeApi::ExportContainer: streams what a container has written, or a
// layer of its image.
//
// A request without a pod asks for the files of a local-path volume, for a backup. Its `layer` is
// the volume's handle, and its `container` is kExportVolume or kExportSizedVolume. The stream is a
// tar, or empty if the volume has no directory. With the `container` kExportImages, the stream is
// the result of DescribeLoadedImages, or the tar of the image layer that `layer` names.
//
// Threads: RunContainerExport blocks its own thread until the stream has ended, its reader has gone
// or the node stops. The sink is called on `reply_on`.
#pragma once

#include <atomic>
#include <string>

#include "base/executor.h"
#include "base/process_stream.h"
#include "runtime/image/image_store.h"
#include "runtime/runtime.h"

namespace skiff::node {

inline constexpr char kExportVolume[] = "volume";
inline constexpr char kExportSizedVolume[] = "sized-volume";
inline constexpr char kExportImages[] = "images";
// As the `layer` of a container: only the tar of its changes, without the image's config. The
// node then keeps the image, because the changes fit no other.
inline constexpr char kExportChanges[] = "changes";

// Returns a sink that passes an export on to `sink` in the frames of kSandboxChangesWord.
ProcessSink InSessionFrames(ProcessSink sink);

// Returns the images that were not pulled, as the JSON array of a backup's images.json.
absl::StatusOr<std::string> DescribeLoadedImages(const runtime::ImageStore& store);

struct ContainerExport {
  runtime::Runtime* runtime = nullptr;
  const runtime::ImageStore* images = nullptr;
  std::string pod_uid;
  std::string container;
  std::string layer;  // As in ExportContainer.
  const std::atomic<bool>* node_running = nullptr;
  Executor* reply_on = nullptr;
  std::string local_path_dir = {};  // Set only without a pod.
  std::string image_id = {};        // As in the container's status.
};

void RunContainerExport(const ContainerExport& request, ProcessSink sink, ProcessStarted started);

}  // namespace skiff::node
