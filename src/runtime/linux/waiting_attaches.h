// The clients that wait for the next start of a container, to get its output from the first byte.
// They are kept here and not in the shim, because a pod may have no shim until that start.
//
// Threads: any.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/mutex.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

class WaitingAttaches {
 public:
  // The shim's ends of one client's stream.
  struct Ends {
    UniqueFd out;
    UniqueFd err;
    UniqueFd channel;
    std::string terminal_size;  // "ROWS COLUMNS"
  };

  // Keeps `ends` for the next start, and returns true; or returns false if the container runs.
  // Waits for a start that is in progress.
  bool AddUnlessRunning(const std::string& pod_dir, const std::string& container, Ends ends,
                        absl::FunctionRef<bool()> is_running);

  // Gives the container's clients to the shim. Call it just before the order "start", and keep the
  // result until the shim has answered that.
  [[nodiscard]] std::shared_ptr<void> HandOver(const std::string& pod_dir,
                                               const std::string& container);

  // Ends the streams that wait for the container, or for any container of the pod if it is "".
  void Drop(const std::string& pod_dir, const std::string& container = "");

 private:
  using Key = std::pair<std::string, std::string>;

  Mutex mutex_;
  CondVar started_;
  std::multimap<Key, Ends> waiting_ ABSL_GUARDED_BY(mutex_);
  std::set<Key> starting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::runtime
