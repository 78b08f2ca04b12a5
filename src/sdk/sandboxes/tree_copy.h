// Copies files and directory trees between this machine and a container, as Sandbox::CopyIn and
// Sandbox::CopyOut describe. Both return the source paths that were skipped.
//
// Threads: any; they block.
#pragma once

#include <string>
#include <vector>

#include "sdk/sandboxes/session_files.h"

namespace skiff::sdk {

absl::StatusOr<std::vector<std::string>> CopyTreeIn(SessionFiles& files, const std::string& local,
                                                    const std::string& path);

// Nothing that the container holds can make this write outside `local`, or leave a link that leads
// outside it. An existing local file is replaced only by a complete copy.
absl::StatusOr<std::vector<std::string>> CopyTreeOut(SessionFiles& files, const std::string& path,
                                                     const std::string& local, int64_t max_bytes);

}  // namespace skiff::sdk
