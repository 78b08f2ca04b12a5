// Gives an empty volume the files that an image has at the volume's mount path, as Docker does.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "runtime/image/image_store.h"

namespace skiff::runtime {

// Does nothing if the directory `volume` has content, or the image has no directory at `path`.
// Otherwise `volume` also takes that directory's owner and mode. Device nodes, sockets and extended
// attributes are left out, and hard links become copies.
//
// After a crash or an error such as a full disk, the next call completes the work. Another pod may
// be writing to the volume meanwhile, so no link in it is followed.
absl::Status SeedVolume(const Image& image, const std::string& path, const std::string& volume);

}  // namespace skiff::runtime
