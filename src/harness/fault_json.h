// Reads a fault in the JSON form that skiff_inject_fault and the test control API take.
//
// Threads: any.
#pragma once

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "skiff/faults.h"

namespace skiff::harness {

// kInvalidArgument names the member that is wrong.
absl::StatusOr<Fault> ParseFault(absl::string_view text);

}  // namespace skiff::harness
