// The text of a transfer's progress bar, which the command line and the bindings print.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "skiff/files.h"

namespace skiff::sdk {

// "512 B", "1.5 MiB".
std::string ByteCountText(int64_t bytes);

// Returns fewer than `columns` ASCII characters, and none during the first second.
std::string ProgressLine(const TransferProgress& progress, absl::Duration elapsed, int columns);

}  // namespace skiff::sdk
