#include "docker/streams/relay.h"

#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/status.h"

namespace skiff::docker {

absl::Status NotRunningError(const Container& container) {
  return absl::FailedPreconditionError(absl::StrCat("container ", container.id, " is not running"));
}

absl::Status CheckRunning(const Container& container) {
  if (container.status == ContainerStatus::kRestarting) {
    return absl::FailedPreconditionError(absl::StrCat(
        "Container ", container.id, " is restarting, wait until the container is running"));
  }
  return container.running() ? absl::OkStatus() : NotRunningError(container);
}

absl::Status CheckNotPaused(const Container& container) {
  if (!container.paused()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("Container ", container.name, " is paused, unpause the container first"));
}

const char* StreamType(const Exchange& exchange, bool raw) {
  constexpr int kFirstWithMultiplexedType = 42;
  return raw || exchange.version() < kFirstWithMultiplexedType ? kRawStreamType
                                                               : kMultiplexedStreamType;
}

absl::StatusOr<TerminalSize> ReadTerminalSize(const Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const int64_t columns, exchange.QueryInt("w", -1));
  SKIFF_ASSIGN_OR_RETURN(const int64_t rows, exchange.QueryInt("h", -1));
  if (columns < 0 || rows < 0 || columns > UINT16_MAX || rows > UINT16_MAX) {
    return absl::InvalidArgumentError("the parameters w and h must be from 0 to 65535");
  }
  return TerminalSize{static_cast<uint16_t>(columns), static_cast<uint16_t>(rows)};
}

std::optional<TerminalSize> ReadConsoleSize(Settings& body) {
  const Json& size = body.Raw("ConsoleSize");
  if (IsZeroValue(size)) return std::nullopt;
  uint32_t rows = 0;
  uint32_t columns = 0;
  if (size.items().size() != 2 || !absl::SimpleAtoi(size.items()[0].text(), &rows) ||
      !absl::SimpleAtoi(size.items()[1].text(), &columns) || (rows | columns) > UINT16_MAX) {
    body.Invalid("ConsoleSize", "it must be a height and a width");
  }
  return TerminalSize{static_cast<uint16_t>(columns), static_cast<uint16_t>(rows)};
}

absl::Status RelayOutput(NodeStream& stream, bool raw, Exchange& exchange) {
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const NodeStream::Piece piece, stream.Read(*exchange.cancellation()));
    if (piece.data.empty()) return absl::OkStatus();
    std::string frame;
    AppendFrame(raw, piece.from, piece.data, &frame);
    SKIFF_RETURN_IF_ERROR(exchange.Write(frame));
  }
}

InputEnd RelayInput(Exchange& exchange, std::optional<DetachKeys> keys, NodeStream& stream) {
  while (true) {
    const absl::string_view input = exchange.Read().value_or("");
    if (input.empty()) return InputEnd::kClosed;
    std::string data = keys ? keys->Filter(input) : std::string(input);
    if (!data.empty() && !stream.Write(std::move(data))) return InputEnd::kProcessEnded;
    if (keys && keys->detached()) return InputEnd::kDetached;
  }
}

}  // namespace skiff::docker
