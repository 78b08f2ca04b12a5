#include "node/pod_shutdown.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace skiff::node {
namespace {

// How long a pod may outlive its grace period, as in an uninterruptible wait, before the shutdown
// goes on without it.
constexpr absl::Duration kShutdownSlack = absl::Seconds(10);

bool HasRealContainers(const PodRecord& pod) {
  return pod.object != nullptr && pod.runtime != nullptr && pod.runtime->RunsProcesses();
}

// How long the shutdown waits for the statuses of pods that have finished.
constexpr absl::Duration kLastStatusWait = absl::Seconds(3);

// Such a pod is reported and released as usual, so that its result and its logs are kept.
bool FinishedByItself(const PodRecord& pod) {
  const auto& typed = pod.object->As<corev1::Pod>();
  bool failed = false;
  return !AnyRunning(pod.state) &&
         (IsTerminal(typed) ||
          (!pod.memory.ending_since && IsFinished(typed, pod.state, pod.memory, &failed)));
}

}  // namespace

void PodShutdown::Begin() {
  if (began_) return;
  began_ = node_.loop->clock().Monotonic();
  for (const auto& [uid, pod] : node_.pods) {
    if (HasRealContainers(*pod)) uids_.insert(uid);
  }
  for (const std::string& uid : uids_) node_.workers.Sync(uid);
}

bool PodShutdown::Controls(const PodRecord& pod) const {
  return began_ && HasRealContainers(pod) && !pod.object->meta().has_deletion_timestamp() &&
         !FinishedByItself(pod);
}

PodPlan PodShutdown::Plan(const std::string& uid, PodRecord& pod) const {
  const absl::Time now = node_.loop->clock().Now();
  PodPlan plan = PlanShutdown(pod.object->As<corev1::Pod>(), pod.state, pod.memory, now);
  if (plan.whole_pod && !pod.memory.ending_since) pod.memory.ending_since = now;
  if (plan.wake_at < absl::InfiniteFuture()) {
    pod.wake = node_.loop->PostByWallClock(plan.wake_at + absl::Milliseconds(1),
                                           [this, uid] { node_.workers.Sync(uid); });
  }
  return plan;
}

std::vector<StoppingPod> PodShutdown::Pending() const {
  std::vector<StoppingPod> out;
  if (!began_) return out;
  const absl::Duration waited = node_.loop->clock().Monotonic() - *began_;
  for (const std::string& uid : uids_) {
    const PodRecordPtr pod = node_.Find(uid);
    if (pod == nullptr || pod->object == nullptr) continue;
    const bool reports = pod->reporting.writing && waited < kLastStatusWait;
    // An action that is in progress may be starting a container.
    if (!AnyRunning(pod->state) && (!pod->busy || pod->paused) && !reports) continue;
    const absl::Duration left =
        absl::Seconds(GraceSecondsOf(pod->object->As<corev1::Pod>())) - waited;
    if (left < -kShutdownSlack) continue;
    const metav1::ObjectMeta& meta = pod->object->meta();
    out.push_back(
        {absl::StrCat(meta.namespace_(), "/", meta.name()), std::max(left, absl::ZeroDuration())});
  }
  return out;
}

}  // namespace skiff::node
