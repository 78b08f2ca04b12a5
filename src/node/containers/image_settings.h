// Applies the pod annotations that need a container's image before it starts: a user and groups by
// name, and volumes that get the image's files (api/container_annotations.h).
//
// Threads: any; blocks on disk.
#pragma once

#include "absl/status/status.h"
#include "api/types.h"
#include "node/pods/node_options.h"
#include "runtime/image/image_store.h"
#include "runtime/runtime.h"

namespace skiff::node {

// `spec` comes from MakeContainerSpec. kNotFound: the node does not have the image.
// kInvalidArgument: the image has no such user or group, or an annotation cannot apply to the pod.
absl::Status ApplyImageSettings(const NodeOptions& options, const runtime::Runtime& runtime,
                                const corev1::Pod& pod, const corev1::Container& container,
                                runtime::ContainerSpec* spec);

// Null if the runtime has no images.
const runtime::ImageStore* ImagesOf(const NodeOptions& options, const runtime::Runtime& runtime);

}  // namespace skiff::node
