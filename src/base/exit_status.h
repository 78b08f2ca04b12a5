// Tells calls that come late in exit(3) that they cannot be served. See exit_pause.h.
//
// Threads: any.
#pragma once

#include "absl/status/status.h"

namespace skiff {

// Whether exit has begun to destroy the shared libraries that Skiff uses. It is never true in the
// packaged library, which contains its dependencies.
bool DependenciesAreDestroyed();

// kUnavailable if DependenciesAreDestroyed().
absl::Status CheckDependenciesExist();

}  // namespace skiff
