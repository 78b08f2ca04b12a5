// Finds the Dockerfile and the ignore file of a build, and opens its context.
//
// Threads: any; blocks on disk.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "runtime/image/staging.h"
#include "sdk/images/source_tree.h"
#include "skiff/images.h"

namespace skiff::sdk {

struct BuildContext {
  std::string name;  // Of the Dockerfile, for errors.
  std::string text;
  SourceTree files;
  std::unique_ptr<runtime::Staging> staging = {};  // Holds an unpacked archive.
};

// Opens a directory or an archive on this machine. `store` may be null for a directory. kNotFound:
// the context or the Dockerfile. kUnimplemented: the context is a URL.
absl::StatusOr<BuildContext> OpenBuildContext(const Dockerfile& dockerfile,
                                              runtime::ImageStore* store);

// Unpacks a tar, which may be compressed, and reads no other file of this machine. If `dockerfile`
// has a text, the sender has already left out the ignored files.
absl::StatusOr<BuildContext> UnpackBuildContext(const Dockerfile& dockerfile,
                                                const runtime::ByteSource& tar,
                                                runtime::ImageStore* store);

// Returns the archive to send to a server, and makes `*dockerfile` refer to no other local file.
absl::StatusOr<runtime::ByteSource> PackBuildContext(Dockerfile* dockerfile);

// Whether the file is a tar with at least one entry, compressed or not.
bool IsTarFile(const std::string& path);

}  // namespace skiff::sdk
