// Gangs: groups of pods that are placed whole or not at all. This file knows which pods form a gang
// and how large it must be; gang_scheduling.cc places them.
//
// Threads: belongs to the scheduler's loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/informer.h"
#include "scheduler/pod_state.h"

namespace skiff::scheduler {

// Returns "namespace/name" of the pod's gang, or "" if it has none. A pod that states a size but no
// group is in the gang of its controller, "namespace/Kind/name".
std::string GangOf(const metav1::ObjectMeta& pod);

// The members of each gang.
class Gangs {
 public:
  struct Gang {
    PodsInOrder pending;
    size_t placed = 0;
  };

  // Records the pod's gang and role. GangRole::kNone removes it.
  void Update(PodState* pod, GangRole role);
  // Records whether a pod has succeeded and still exists.
  void SetSucceeded(const metav1::ObjectMeta& pod, bool succeeded);

  // Returns null if the gang has no pending or placed member.
  const Gang* Find(const std::string& gang) const;
  // Returns the members that need no node: those that are placed, and those that have succeeded and
  // share the pod's controller. An earlier run with the same group name therefore does not count.
  size_t CountSatisfied(const PodState& pod) const;

 private:
  using Run = std::pair<std::string, std::string>;  // The gang and the uid of a controller.

  std::map<std::string, Gang> gangs_;
  std::map<Run, size_t> succeeded_;
  std::map<std::string, Run> succeeded_pods_;  // By uid.
};

// The minimum sizes of gangs. The informers start with the first gang whose pods state no size.
class GangSizes {
 public:
  // Both pointers outlive it. `changed` is called when a result of SizeOf may have changed.
  GangSizes(client::Client* client, Executor* loop, std::function<void()> changed);

  // Returns the size from the pod's metadata or its PodGroup. The errors have messages for users:
  // kInvalidArgument, the size is not a positive integer; kNotFound, the PodGroup does not exist;
  // kFailedPrecondition, no PodGroup kind is defined; kUnavailable, the informers are not current.
  absl::StatusOr<size_t> SizeOf(const metav1::ObjectMeta& pod, const std::string& gang);
  bool Settled() const;

 private:
  void FollowDefinitions();

  client::Client* const client_;
  Executor* const loop_;
  const std::function<void()> changed_;
  std::unique_ptr<client::Informer> definitions_;
  std::map<std::string, std::unique_ptr<client::Informer>> groups_;  // By the name of their CRD.
};

}  // namespace skiff::scheduler
