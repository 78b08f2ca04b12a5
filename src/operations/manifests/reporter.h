// Reports what a manifest directory does as events, log lines and metrics.
//
// Threads: one at a time, and not an event loop's; writing an event blocks on the API.
#pragma once

#include <map>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics.h"

namespace skiff::sdk {
class Objects;
}  // namespace skiff::sdk

namespace skiff::operations::manifests {

struct Problem {
  std::string reason;  // Of the event.
  std::string message;
};
using Problems = std::map<std::string, Problem>;  // By path.

class Reporter {
 public:
  Reporter(sdk::Objects* objects, std::string server, Logger log, Metrics* metrics);

  void Applied(const std::string& file, const std::string& object);
  // Deletions are logged as warnings, which the default log level shows.
  void Replaced(const std::string& file, const std::string& object);
  void Pruned(const std::string& file, const std::string& object);
  void Kept(const std::string& file, const std::string& object, const std::string& why);
  void Imported(const std::string& file, const std::string& images);

  // Replaces the set of current problems. One that persists is repeated before its event expires.
  void SetProblems(const Problems& problems);

 private:
  struct Reported {
    std::string message;
    absl::Duration at;
    bool has_event = false;
  };
  bool RecordEvent(const std::string& file, const char* type, const std::string& reason,
                   const std::string& message);

  sdk::Objects* const objects_;
  const std::string server_;
  const Logger log_;
  prometheus::Gauge& failing_;
  prometheus::Counter& applied_;
  prometheus::Counter& pruned_;
  std::map<std::string, Reported> reported_;
};

}  // namespace skiff::operations::manifests
