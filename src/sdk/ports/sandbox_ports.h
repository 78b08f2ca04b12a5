// Connections to the TCP ports on a sandbox's loopback interface, through its shim.
//
// Threads: any; the calls block.
#pragma once

#include "base/unique_fd.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {

// kInvalidArgument for the port 0.
absl::Status CheckSandboxPort(uint16_t port);
// As Sandbox::Connect and Sandbox::WaitForPort.
absl::StatusOr<UniqueFd> ConnectToSandboxPort(const ShimAccess& shim, uint16_t port);
absl::Status AwaitSandboxPort(const ShimAccess& shim, uint16_t port, absl::Duration timeout);

}  // namespace skiff::sdk
