// The log sink for the logging options of the public API.
//
// Threads: any.
#pragma once

#include <memory>

#include "base/log.h"
#include "skiff/log.h"

namespace skiff::sdk {

// Writes to standard error up to `verbosity`, and to `receiver` if it is not null. Returns null if
// there is nowhere to write.
std::shared_ptr<LogSink> SinkFor(LogVerbosity verbosity,
                                 std::shared_ptr<LogReceiver> receiver = nullptr);

}  // namespace skiff::sdk
