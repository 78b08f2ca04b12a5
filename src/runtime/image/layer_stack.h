// The file tree that a stack of unpacked layers shows, worked out without mounting it. Every list
// of layers here is lowest first.
//
// Threads: any; blocks on disk.
#pragma once

#include <sys/stat.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::runtime {

// Returns the layers that contribute to the tree. A repeated layer counts at its highest position:
// overlayfs refuses a directory twice. Layers below an opaque root are left out: overlayfs ignores
// that mark on a root.
std::vector<std::string> VisibleLayers(const std::vector<std::string>& layer_dirs);

// One name of the tree, as the paths in the layers that contribute to it, highest first. Only
// directories have more than one.
struct StackedEntry {
  std::vector<std::string> paths;
  struct stat info {};  // Of the first path. It is zero for the root.
};

// Looks a name up as overlayfs does. The result has no paths if the name does not exist.
StackedEntry StackedChild(const StackedEntry& dir, absl::string_view name,
                          bool through_opaque = false);
// The same for a path, which ResolveLayeredPath resolves.
StackedEntry FindStacked(const std::vector<std::string>& layer_dirs, absl::string_view path);

// Returns at most `max_bytes` of the regular file at `path`, or "" if there is none. Symbolic links
// resolve across layers and never leave the image.
std::string ReadLayeredFile(const std::vector<std::string>& layer_dirs, absl::string_view path,
                            size_t max_bytes);

struct LayeredPath {
  std::string path;  // Without symbolic links and without a leading slash; "" is the root.
  enum class Kind { kMissing, kDirectory, kOther } kind = Kind::kMissing;
  StackedEntry entry;
};
// Resolves `path` as a container would, also where its end does not exist yet. kInvalidArgument: a
// file is in the way, or the links form a loop. Without root, call it within AsFileOwner.
absl::StatusOr<LayeredPath> ResolveLayeredPath(const std::vector<std::string>& layer_dirs,
                                               absl::string_view path);

// A directory that a layer only implies keeps the owner and mode that it has below, but overlayfs
// shows those of the highest layer. This makes `dir` a layer of such directories with the right
// attributes, to be stacked on top. The implicit directories of a layer are read from
// "<layer>.implicit", separated by NUL. Returns false, and makes nothing, if none is needed.
absl::StatusOr<bool> BuildParentsLayer(const std::vector<std::string>& layer_dirs,
                                       const std::string& dir);

}  // namespace skiff::runtime
