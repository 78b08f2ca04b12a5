// Opens a session in a sandbox that has an idle timeout, and first resumes the sandbox if it was
// paused or stopped for being idle. Nothing of the caller's request has been sent by then, so no
// call is ever repeated.
//
// Threads: any but the cluster's loops; the call blocks.
#pragma once

#include <string>

#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {

// `opened` is the outcome of the first attempt to open a session. If a user has paused or stopped
// the sandbox, the error has the reason "SandboxPaused" or "SandboxStopped".
absl::StatusOr<SessionStream> WakeIdleSandbox(SandboxLink& link, const ObjectRef& ref,
                                              const std::string& id,
                                              absl::StatusOr<UniqueFd> opened);

}  // namespace skiff::sdk
