// What the handlers of logs, attach and exec share: checks of a container's state, and copying
// between a client and a node.
//
// Threads: any but the loop's; the functions block.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "docker/containers/container.h"
#include "docker/http/exchange.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/stream_format.h"

namespace skiff::docker {

// kFailedPrecondition, in Docker's words.
absl::Status NotRunningError(const Container& container);
absl::Status CheckRunning(const Container& container);
absl::Status CheckNotPaused(const Container& container);

// The content type of output with or without frames.
const char* StreamType(const Exchange& exchange, bool raw);

struct TerminalSize {
  uint16_t columns = 0;
  uint16_t rows = 0;
};
// Reads the parameters "w" and "h". kInvalidArgument.
absl::StatusOr<TerminalSize> ReadTerminalSize(const Exchange& exchange);
// Reads the member "ConsoleSize", which is [height, width]. Returns nothing for zeros.
std::optional<TerminalSize> ReadConsoleSize(Settings& body);

// Copies the stream's output to the client until it ends.
absl::Status RelayOutput(NodeStream& stream, bool raw, Exchange& exchange);

enum class InputEnd { kClosed, kDetached, kProcessEnded };
// Copies what the client sends to the stream, until the client closes its half or types `keys`.
InputEnd RelayInput(Exchange& exchange, std::optional<DetachKeys> keys, NodeStream& stream);

}  // namespace skiff::docker
