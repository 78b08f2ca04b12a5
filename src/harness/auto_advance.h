// Moves a virtual clock for clients that only wait. The clock keeps pace with the machine's, so
// every timer fires at the latest when it would in a real cluster. In addition it jumps over
// awaited work (awaited_work.h), after a pause in which clients can see each stage and react to it.
//
// Threads: it has one of its own, which runs each step on the driver of virtual time. Destroy it on
// any other, before the parts stop.
#pragma once

#include <cstdint>
#include <memory>

#include "base/mutex.h"
#include "base/uv_executor.h"
#include "harness/awaited_work.h"
#include "loops/virtual_time.h"
#include "server/control_plane/control_plane.h"
#include "worker/nodes/local_nodes.h"

namespace skiff::harness {

class AutoAdvance {
 public:
  struct Parts {
    VirtualTime* time = nullptr;
    server::ControlPlane* control_plane = nullptr;
    worker::LocalNodes* nodes = nullptr;
    Mutex* harness_calls = nullptr;               // Excludes the harness during a step.
    std::shared_ptr<const node::PodRules> rules;  // Optional.
  };
  // Starts at once.
  explicit AutoAdvance(Parts parts);

 private:
  void Tick();
  // Returns whether there is more to jump over at once.
  bool Step();
  void Pause();
  void UpdateNodes();
  void Jump(absl::Duration time);
  uint64_t Revision() const { return parts_.control_plane->store().snapshot()->revision(); }

  const Parts parts_;
  const SystemClock machine_;
  // By the machine's monotonic clock.
  absl::Duration paced_until_;   // The virtual clock has kept pace up to here.
  absl::Duration stage_began_;   // The awaited work has not changed since.
  absl::Duration paused_until_;  // No jump comes before.
  uint64_t revision_ = 0;  // After the last step; a later one means that a client has written.
  uint64_t signature_ = 0;
  SimulatedNodes nodes_;
  UvExecutor loop_{"skiff-advance"};  // Last, so that it stops first.
};

}  // namespace skiff::harness
