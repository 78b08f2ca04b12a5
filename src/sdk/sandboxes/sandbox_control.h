// The requests to a sandbox's shim that concern the whole sandbox.
//
// Threads: any; the calls block.
#pragma once

#include "sdk/sandboxes/sandbox_pod.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {

// kInvalidArgument: `lifetime` is not above 0. kFailedPrecondition: the pod's activeDeadlineSeconds
// would end the sandbox earlier. Pure.
absl::Status CheckNewLifetime(const corev1::Pod& pod, absl::Duration lifetime, absl::Time now);

absl::Status SetSandboxLifetime(SessionStream& stream, absl::Duration lifetime);
absl::StatusOr<SandboxUsage> ReadSandboxUsage(SessionStream& stream);
// Kills every process but the first, and waits until they are gone. While `stream` is open, the
// lifetime does not run, and commands and file calls are refused. With `only_if_paused`, the error
// has the reason "ECANCELED" if the sandbox is not paused.
absl::Status HaltSandbox(SessionStream& stream, bool only_if_paused);
// Fails with the reason "SandboxPaused" or "SandboxStopped". Otherwise the sandbox does not become
// idle while `stream` is open, and `stream` is as a new session.
absl::Status ConfirmSandboxIsAwake(SessionStream& stream);
// Fails if the halt has ended, because its connection or the container has.
absl::Status CheckSandboxIsHalted(const SessionStream& stream);
// Makes the halt last until the container ends. The node may learn of a deletion late, and must
// accept no writes meanwhile.
void KeepSandboxHalted(SessionStream& stream);
// Lets a halted sandbox go on, and waits until it does.
void ReleaseSandbox(SessionStream& stream);

}  // namespace skiff::sdk
