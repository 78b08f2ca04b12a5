// One cell of a session: waits for the interpreter's turn, sends the code, reads the result, and
// enforces the timeout.
//
// Threads: as SandboxCell.
#pragma once

#include <memory>

#include "sdk/sessions/interpreter.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// As SandboxSession::Start.
absl::StatusOr<std::unique_ptr<SandboxCell>> StartCell(std::shared_ptr<Interpreter> interpreter,
                                                       absl::string_view code,
                                                       const CellOptions& options);

}  // namespace skiff::sdk
