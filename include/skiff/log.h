// Passes the log of a cluster or a worker to the host program.
//
//   options.log = skiff::LogReceiver::Make(skiff::LogVerbosity::kWarning,
//                                          [](const skiff::LogRecord& record) { ... });
//
// It is independent of the option `verbosity`, which controls only standard error.
//
// Threads: any thread may call a receiver. The callback runs on the thread that logs: one of
// Skiff's, or the host's own during a call such as Open or Close. One receiver makes one call at a
// time, also if several clusters share it. The callback delays the cluster, which may hold locks
// meanwhile. It must therefore return soon, and must not wait for a thread that calls Skiff. Its
// own calls of a cluster fail, and its exceptions are ignored.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "skiff/types.h"

namespace skiff {

// Each value includes the records of those before it.
enum class LogVerbosity { kSilent, kError, kWarning, kInfo, kDebug };

// The text is valid until the callback returns. Its wording may change between releases.
struct LogRecord {
  LogVerbosity level = LogVerbosity::kInfo;  // Never kSilent.
  std::string_view component;                // Such as "node" or "backup"; may be empty.
  std::string_view message;                  // Without a final newline.
};

using LogCallback = std::function<void(const LogRecord& record)>;

class SKIFF_EXPORT LogReceiver {
 public:
  // `callback` gets the records up to `verbosity`. It may be empty.
  static std::shared_ptr<LogReceiver> Make(LogVerbosity verbosity, LogCallback callback);
  virtual ~LogReceiver() = default;

  // Replaces the callback at any time. It waits for a call that is under way; afterwards the former
  // callback has been destroyed. kFailedPrecondition: the callback itself has called this.
  virtual absl::Status Set(LogVerbosity verbosity, LogCallback callback) = 0;
  absl::Status Clear() { return Set(LogVerbosity::kSilent, nullptr); }

  // Passes a record to the callback. Clusters and workers call it until their Close returns.
  virtual void Write(const LogRecord& record) = 0;
};

}  // namespace skiff
