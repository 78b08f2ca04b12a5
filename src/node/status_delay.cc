// Delays the first status of a pod that is starting. Each status is a replicated write that every
// watcher of pods receives, and most pods pass the first steps within milliseconds.
#include "node/node.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kLongestStatusDelay = absl::Milliseconds(500);

}  // namespace

bool Node::HasOwnAddress(const Pod& pod) const {
  return !pod.object->As<corev1::Pod>().spec().host_network() && NetworkOf(*pod.runtime) != nullptr;
}

bool Node::DelaysStatus(const std::string& uid, Pod& pod, const PodPlan& plan) {
  // Network policies on other nodes must know a pod's address by the time that its container runs.
  const bool is_early =
      plan.action == PodPlan::Action::kStartSandbox ||
      (plan.action == PodPlan::Action::kStartContainer && plan.attempt == 0 &&
       pod.memory.failures.empty() && (options_.lightweight || !HasOwnAddress(pod)));
  if (is_early && pod.status_timer != 0) return true;
  if (pod.status_timer != 0) loop_->Cancel(std::exchange(pod.status_timer, 0));
  if (!is_early || pod.start_time || pod.object->As<corev1::Pod>().status().has_start_time()) {
    return false;
  }
  pod.start_time = loop_->clock().Now();
  pod.status_timer = loop_->PostAfter(kLongestStatusDelay, [this, alive = alive_, uid] {
    const PodPtr slow = *alive ? Find(uid) : nullptr;
    if (slow == nullptr) return;
    slow->status_timer = 0;
    if (running_ && !slow->removed) WriteStatus(uid);
  });
  return true;
}

}  // namespace skiff::node
