// Signal names, as an image's StopSignal and a container's lifecycle.stopSignal spell them.
//
// Threads: any.
#pragma once

#include <optional>

#include "absl/strings/string_view.h"

namespace skiff::runtime {

// Parses "SIGQUIT", "quit", "3" or "SIGRTMIN+3". Returns nothing if the text names no signal.
std::optional<int> ParseSignal(absl::string_view text);

}  // namespace skiff::runtime
