// Mounts of other images into a container (Mount::image). Each is a read-only overlay that exists
// only in the container's mount namespace, so it needs no privilege on the host and no unmounting.
//
// Threads: any; blocks on disk.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {

// Adds the steps that mount each image below the container's directory `dir`, and makes that place
// the mount's source. Records the images in `dir`, which keeps the store from removing them.
// `id_mapped` is as for AddOverlay. kNotFound: no such image; kInvalidArgument: no such path in it.
absl::Status AddImageMounts(const ImageStore& images, const std::string& dir,
                            std::set<std::string>* id_mapped, std::vector<PlannedMount>* mounts,
                            Script* script);

}  // namespace skiff::runtime
