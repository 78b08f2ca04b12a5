// Chooses the large inputs that a container sees as lower layers of an overlay, so that its start
// copies nothing and its writes do not reach the node's copy. The shim copies the others.
//
// Threads: any; blocks on the disk.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/linux/container_script.h"

namespace skiff::runtime {

struct InputLayers {
  std::vector<std::string> dirs;  // Their paths do not overlap, so the order does not matter.
  std::set<size_t> inputs;        // Indexes of ContainerFiles::large.
  // For a `process` container: the shim creates this if it could mount the overlay, and otherwise
  // copies these inputs too.
  std::string marker = {};
};

// Puts the layers below those of `image`, so that the image's directories keep their owner and
// mode. An input that anything of the image would hide gets no layer.
absl::StatusOr<InputLayers> LayerImageInputs(const ContainerSpec& container,
                                             const ContainerPlace& place, const std::string& cwd,
                                             const User& user, Image* image);

// Adds the step that mounts the layers on the private directory `work`. It needs root.
absl::StatusOr<InputLayers> LayerProcessInputs(const ContainerSpec& container,
                                               const ContainerPlace& place, const std::string& work,
                                               const User& user, Script* script);

}  // namespace skiff::runtime
