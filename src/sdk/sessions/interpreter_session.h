// SandboxSession over a sandbox's shim.
//
// Threads: as SandboxSession.
#pragma once

#include <memory>

#include "sdk/shim/session_stream.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// As Sandbox::OpenSession.
absl::StatusOr<std::unique_ptr<SandboxSession>> OpenInterpreterSession(
    ShimAccess shim, const SessionOptions& options);

}  // namespace skiff::sdk
