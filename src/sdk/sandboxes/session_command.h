// Commands over a sandbox session.
//
// Threads: as SandboxCommand.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "sdk/shim/session_stream.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// kInvalidArgument: the options.
absl::StatusOr<SessionRequest> RequestOfCommand(const CommandOptions& options);

// Sends "exec" or "attach", and waits until the command runs. `explain` gets the error of a session
// that breaks later, and returns what the caller is to see.
absl::StatusOr<std::unique_ptr<SandboxCommand>> OpenCommand(
    SessionStream stream, const SessionRequest& request, bool has_input,
    std::function<absl::Status(absl::Status)> explain);

// Waits for the end, and keeps at most `max_bytes` of each stream.
absl::StatusOr<CommandResult> CollectCommand(SandboxCommand& command, size_t max_bytes);

absl::StatusOr<std::vector<BackgroundCommand>> ListBackgroundCommands(SessionStream& stream);

}  // namespace skiff::sdk
