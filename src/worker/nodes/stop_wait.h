// The wait for the pods of this process to stop, with its limits and its progress message.
//
// Threads: any but the nodes' loop.
#pragma once

#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "node/termination/pod_shutdown.h"

namespace skiff::worker {

class StopWait {
 public:
  // Takes the limit of the whole wait from $SKIFF_STOP_TIMEOUT. kInvalidArgument: it is no
  // duration.
  absl::Status ReadLimit();

  // Polls `pending` until it returns no pod or the limit has passed since the first call.
  // kDeadlineExceeded: `timeout` passed first; the message names the pods. kUnavailable: Cancel.
  absl::Status Wait(absl::Duration timeout,
                    absl::FunctionRef<std::vector<node::StoppingPod>()> pending);
  // Ends the calls of Wait that have begun, and makes later ones return at once.
  void Cancel();
  // Whether Wait has been called.
  bool begun() const;

 private:
  const SystemClock clock_;
  absl::Duration limit_ = absl::InfiniteDuration();
  mutable Mutex mutex_;
  CondVar changed_;
  std::optional<absl::Duration> end_ ABSL_GUARDED_BY(mutex_);  // By the monotonic clock.
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::worker
