// Starts shims through a launcher process (head/launcher.c), which it starts when there is none.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

class ShimLauncher {
 public:
  // Requests the equivalent of RunHead(program, words, out) for a pod without namespaces, and does
  // not wait. Returns false if no request was sent; the caller then uses RunHead.
  bool Launch(const UniqueFd& program, const std::vector<std::string>& words, const UniqueFd& out);

 private:
  Mutex mutex_;
  UniqueFd socket_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::runtime
