// The log sink for a verbosity of the public API.
//
// Threads: any.
#pragma once

#include <memory>

#include "base/log.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

// Returns null for kSilent.
inline std::shared_ptr<LogSink> SinkFor(LogVerbosity verbosity) {
  switch (verbosity) {
    case LogVerbosity::kSilent:
      return nullptr;
    case LogVerbosity::kError:
      return StderrSink(LogLevel::kError);
    case LogVerbosity::kWarning:
      return StderrSink(LogLevel::kWarning);
    case LogVerbosity::kInfo:
      return StderrSink(LogLevel::kInfo);
    case LogVerbosity::kDebug:
      return StderrSink(LogLevel::kDebug);
  }
  return nullptr;
}

}  // namespace skiff::sdk
