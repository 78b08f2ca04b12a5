// Starts shims through a launcher process (head/launcher.c), which it starts when there is none.
//
// Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

class ShimLauncher {
 public:
  // Requests the equivalent of RunHead(program, words, out) for a pod, and does not wait. The
  // caller uses RunHead if this returns false, or if `out` is closed without an answer.
  bool Launch(const UniqueFd& program, const std::vector<std::string>& words, const UniqueFd& out);

 private:
  Mutex mutex_;
  // One launcher for each combination of namespaces, by the words that name them.
  std::map<std::string, UniqueFd> sockets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::runtime
