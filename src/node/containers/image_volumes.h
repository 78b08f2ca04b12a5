// The images of a container's `image` volumes. A volume's reference is resolved once for its pod,
// and the image's ID is recorded among the pod's volumes. All containers and their restarts then
// see the same files, and need no registry, even if the tag moves.
//
// Threads: any, one call at a time for a pod; calls that take a store block on the disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/types.h"
#include "runtime/image/image_store.h"
#include "runtime/runtime.h"

namespace skiff::node {

// An image that must be on the node before a container starts.
struct RequiredImage {
  std::string reference;
  std::string pull_policy;
  std::string volume;  // Empty for the container's own image.
};

// Returns the container's own image, then those of the volumes that it mounts.
std::vector<RequiredImage> RequiredImages(const corev1::Pod& pod,
                                          const corev1::Container& container);

// Returns the ID that the volume was resolved to, or "" if there is none or the store has lost it.
std::string ResolvedImageOf(const runtime::ImageStore& store, const std::string& volumes_dir,
                            const std::string& volume);

// Replaces the reference in each image mount of `spec` by its ID. kNotFound: an image is missing.
absl::Status ResolveImageVolumes(const runtime::ImageStore& store, const std::string& volumes_dir,
                                 runtime::ContainerSpec* spec);

// Marks an error as being about `image`.
absl::Status AboutImage(absl::Status error, const RequiredImage& image);
// Returns the reference and policy with which the error is marked, or else the container's.
RequiredImage ImageOfError(const absl::Status& error, const corev1::Container& container);

}  // namespace skiff::node
