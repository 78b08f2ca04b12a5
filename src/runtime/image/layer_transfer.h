// Copies an unpacked layer from one machine's image store to another's.
//
// A store does not keep the archives that it was loaded from, so the layer is packed again. The new
// tar has another digest than the layer's diff id and cannot be checked against it: take it only
// from an authenticated server.
//
// Threads: one at a time for each packer. Everything blocks on disk.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "runtime/image/staging.h"
#include "runtime/image/tree_packer.h"

namespace skiff::runtime {

// A tar that is cut between two entries looks whole, and a response that has begun cannot fail.
inline constexpr absl::string_view kPackedLayerEnd = "end of the skiff layer\n";

// Produces the tar of one of Image::layer_dirs piece by piece, followed by an end mark.
class LayerPacker {
 public:
  explicit LayerPacker(const std::string& layer_dir) : packer_(layer_dir) {}

  // Returns the next few hundred KiB, or "" at the end.
  absl::StatusOr<std::string> Next();

 private:
  TreePacker packer_;
  bool ended_ = false;
};

// Adds the output of a LayerPacker, in the file `fd`, to `staging` as the layer `diff_id`.
// kDataLoss: the end mark is missing. Other errors are those of UnpackLayer.
absl::Status StagePackedLayer(int fd, const std::string& diff_id, const Staging& staging);

}  // namespace skiff::runtime
