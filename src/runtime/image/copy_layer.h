// Places a user's files in a new layer, as the COPY of a Dockerfile does.
//
// Threads: the filter is for one UnpackLayer.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "runtime/image/layer.h"

namespace skiff::runtime {

// Returns a filter that moves the entries of a TreePacker's tar to the absolute path `destination`
// in the image with `layer_dirs`. The image's symbolic links to directories are followed, and its
// directories keep their attributes. A single file goes into `destination` if that is a directory
// or ends with a slash. Entries get the time `now`, so that caches such as .pyc files notice them.
EntryFilter CopyInto(std::vector<std::string> layer_dirs, std::string destination, absl::Time now);

// Returns the tar of one empty directory with that owner, for CopyInto.
absl::StatusOr<std::string> EmptyDirectoryTar(int64_t uid, int64_t gid);

}  // namespace skiff::runtime
