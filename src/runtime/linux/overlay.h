// The overlay mounts of images: a container's root, and its image volumes.
//
// Threads: any; blocks on disk.
#pragma once

#include <set>
#include <string>

#include "absl/status/status.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {

// Prepares the container's directory `dir`, and adds the steps that mount the image over it.
// `bottom_layer` lies below the image's layers, unless it is empty. Unless `id_mapped` is null, all
// layers are mapped into the pod's user namespace; it holds those that the script has mapped so
// far, because images share layers and a mount can be mapped only once.
absl::Status AddOverlay(const Image& image, const std::string& bottom_layer, const std::string& dir,
                        std::set<std::string>* id_mapped, Script* script);

// Creates `dir`, and adds the steps that mount the image over it without an upper directory.
absl::Status AddReadOnlyOverlay(const Image& image, const std::string& dir,
                                std::set<std::string>* id_mapped, Script* script);

}  // namespace skiff::runtime
