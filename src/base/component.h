// The contract of everything that a cluster starts. A ComponentList (cluster/component_list.h)
// starts components in order, and closes them in three passes, each in reverse order: Interrupt,
// Stop and Release. A component may therefore use every earlier one from Start until Release.
//
// The three closing calls come once each if Start was called, also if it has failed.
//
// Threads: the one that opens or closes the cluster, which is never an event loop. Calls may block.
#pragma once

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/clock.h"

namespace skiff {

struct StopRequest {
  // Whether pods end with the cluster, or keep running for its next start.
  bool stop_pods = false;
  // On the machine's monotonic clock. After it, a component no longer waits for work to end by
  // itself. It still joins its threads and frees its resources.
  absl::Duration deadline = absl::InfiniteDuration();

  absl::Duration TimeLeft() const {
    return std::max(deadline - SystemClock().Monotonic(), absl::ZeroDuration());
  }
};

class Component {
 public:
  Component() = default;
  Component(const Component&) = delete;
  Component& operator=(const Component&) = delete;
  virtual ~Component() = default;

  // A component that the options do not ask for does nothing, and succeeds.
  virtual absl::Status Start() = 0;
  // Makes the calls that are blocked in the component return `why`. It must not wait for a call
  // that only the interruption of an earlier component ends.
  virtual void Interrupt(const absl::Status& /*why*/) {}
  // Ends the component's work. An error says what remains; closing continues.
  virtual absl::Status Stop(const StopRequest& /*request*/) { return absl::OkStatus(); }
  // Frees what had to stay while earlier components were running, such as an event loop to which
  // they post their responses.
  virtual void Release() {}
};

}  // namespace skiff
