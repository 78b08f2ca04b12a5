// Downloads the URL of an ADD.
//
// Threads: any; blocks.
#pragma once

#include <string>

#include "images/dockerfile/build_environment.h"

namespace skiff::images {

// Follows redirects, and writes the body to the new file `path`. The result has no name, the mode
// 0600, and the time of Last-Modified if there is one. kFailedPrecondition: the request failed.
absl::StatusOr<sdk::SourceFile> Download(const BuildEnvironment& environment, std::string url,
                                         const std::string& path);

}  // namespace skiff::images
