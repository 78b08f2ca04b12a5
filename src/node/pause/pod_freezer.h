// Freezes the containers of paused pods and of idle sandboxes (base/pod_pause.h), and thaws them
// when that is over or the pod is to end.
//
// Threads: the node's event loop.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class PodFreezer {
 public:
  explicit PodFreezer(const NodeContext& node) : node_(node) {}

  // Notes which containers an earlier kubelet has left frozen.
  void Adopt(const std::string& uid, const PodRecord& pod);
  // Starts the next step, if there is one, and returns true if the pod is now busy with it. The
  // outcome is in PodMemory::pause.
  bool Update(const std::string& uid, PodRecord& pod, bool node_stops);
  // An exec has begun, which may not be a session.
  void NoteCall(const std::string& uid);
  // Returns why the command cannot be started in the container now.
  absl::Status CheckExec(const std::string& uid, const std::string& container,
                         const std::vector<std::string>& command) const;
  void Forget(const std::string& uid);
  void Stop();

 private:
  struct State {
    std::set<std::string> frozen;  // Container IDs.
    bool is_idle = false;
    std::optional<std::string> resume;  // The last value of kResumeAnnotation.
    // On the monotonic clock. Unset while a call may be in progress.
    std::optional<absl::Duration> quiet_since;
    absl::Duration next_attempt;  // Of a freeze that has failed, or of the check for calls.
    absl::Status error;           // Of the last freeze.
    Executor::TimerId timer = 0;
  };

  bool UpdateIdle(const std::string& uid, const PodRecord& pod, State& state,
                  absl::Duration timeout);
  void CheckForCalls(const std::string& uid, const PodRecord& pod,
                     const runtime::ContainerState& container, absl::Duration timeout);
  void Change(const std::string& uid, const PodRecord& pod,
              const runtime::ContainerState& container, runtime::Freeze how);
  void OnChanged(const std::string& uid, const std::string& id, runtime::Freeze how,
                 const absl::Status& status);
  // Returns true if `time` has come. Otherwise the pod is synced then.
  bool IsDue(const std::string& uid, State& state, absl::Duration time);
  absl::Duration Now() const { return node_.loop->clock().Monotonic(); }

  const NodeContext& node_;
  std::map<std::string, State> states_;  // By pod UID; only of pods that use the feature.
};

}  // namespace skiff::node
