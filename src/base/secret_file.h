// Small files that only their user may read, on disk whole or not at all.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace skiff {

// In place of what was there, mode 0600, and its directory made if it is missing. When it is OK the
// file outlives a crash; if it is not, what was there is there still. The error names the path.
absl::Status WriteSecretFile(const std::string& path, absl::string_view bytes);

}  // namespace skiff
