// The overlay mount that is a container's root.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/script.h"

namespace skiff::runtime {

// Prepares the container's directory `dir`, and adds the steps that mount the image over it.
// `bottom_layer` lies below the image's layers, unless it is empty. With `id_mapped`, all layers
// are mapped into the pod's user namespace.
absl::Status AddOverlay(const Image& image, const std::string& bottom_layer, const std::string& dir,
                        bool id_mapped, Script* script);

}  // namespace skiff::runtime
