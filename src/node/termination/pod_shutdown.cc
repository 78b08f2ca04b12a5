#include "node/termination/pod_shutdown.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/notification.h"
#include "node/csi/csi_volumes.h"
#include "node/termination/shutdown_order.h"
#include "node/volumes/mounts.h"
#include "node/volumes/storage_references.h"

namespace skiff::node {
namespace {

// How long a pod may outlive its grace period, as in an uninterruptible wait, before the shutdown
// goes on without it.
constexpr absl::Duration kShutdownSlack = absl::Seconds(10);
constexpr absl::Duration kShutdownUnpublishWait = absl::Minutes(2);
constexpr absl::Duration kShutdownPoll = absl::Milliseconds(20);
// After Expedite: the grace period of each group that has had no signal yet, and the whole wait.
constexpr absl::Duration kExpeditedGrace = absl::Seconds(2);
constexpr absl::Duration kExpeditedWait = absl::Seconds(10);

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

bool AwaitsRelease(const PodRecord& pod) {
  return pod.object != nullptr && !pod.object->meta().has_deletion_timestamp() && pod.state &&
         pod.state->alive && !pod.memory.released && FinishedByItself(pod);
}

bool HasActionInProgress(const PodRecordPtr& pod) {
  return pod != nullptr && pod->busy && !pod->paused;
}

absl::Duration ShutdownGraceOf(const PodRecordPtr& pod) {
  if (pod == nullptr || pod->object == nullptr) return absl::ZeroDuration();
  return absl::Seconds(GraceSecondsOf(pod->object->As<corev1::Pod>()));
}

std::string StoppingPodName(const std::string& uid, const PodRecordPtr& pod) {
  if (pod == nullptr || pod->object == nullptr) return uid;
  return absl::StrCat(pod->object->meta().namespace_(), "/", pod->object->meta().name());
}

PodPlan PlanImmediateKill(const PodRecord& pod) {
  PodPlan plan;
  if (!pod.state) return plan;
  for (const runtime::ContainerState& container : pod.state->containers) {
    const auto stop = pod.memory.stops.find(container.name);
    if (container.phase == runtime::ContainerPhase::kExited ||
        (stop != pod.memory.stops.end() && stop->second.killed)) {
      continue;
    }
    plan.action = PodPlan::Action::kKillContainer;
    plan.container = container.name;
    plan.whole_pod = true;
  }
  return plan;
}

}  // namespace

void PodShutdown::Begin() {
  if (std::exchange(began_, true)) return;
  std::set<std::string> consumers;
  if (csi_ != nullptr) consumers = csi_->Consumers();
  std::vector<ShutdownCandidate> candidates;
  for (const auto& [uid, pod] : node_.pods) {
    if (!HasRealContainers(*pod)) continue;
    uids_.insert(uid);
    candidates.push_back({uid, &pod->object->As<corev1::Pod>().spec(), consumers.erase(uid) > 0});
  }
  // These pods are gone, but their volumes are still being torn down.
  for (const std::string& uid : consumers) {
    candidates.push_back({uid, &corev1::PodSpec::default_instance(), true});
  }
  for (std::vector<std::string>& group : ShutdownGroups(candidates)) {
    waiting_.insert(group.begin(), group.end());
    later_groups_.push_back(std::move(group));
  }
  Poll();
}

void PodShutdown::Poll() {
  Advance();
  if (current_.empty()) return;
  node_.loop->PostAfter(kShutdownPoll, [this, alive = node_.alive] {
    if (*alive && node_.running) Poll();
  });
}

void PodShutdown::Advance() {
  while (true) {
    for (auto it = current_.begin(); it != current_.end();) {
      it = AdvanceMember(it->first, it->second) ? current_.erase(it) : std::next(it);
    }
    if (!current_.empty() || later_groups_.empty()) return;
    BeginNextGroup();
  }
}

void PodShutdown::BeginNextGroup() {
  const absl::Duration now = node_.loop->clock().Monotonic();
  if (kill_at_ < absl::InfiniteDuration()) kill_at_ = now + kExpeditedGrace;
  for (const std::string& uid : later_groups_.front()) {
    waiting_.erase(uid);
    current_[uid].deadline = now + ShutdownGraceOf(node_.Find(uid));
    node_.workers.Sync(uid);
  }
  later_groups_.pop_front();
}

bool PodShutdown::AdvanceMember(const std::string& uid, Member& member) {
  const absl::Duration now = node_.loop->clock().Monotonic();
  const PodRecordPtr pod = node_.Find(uid);
  if (member.step == Member::Step::kStopping) {
    // An action that is in progress may be starting a container.
    if (pod != nullptr && (AnyRunning(pod->state) || HasActionInProgress(pod))) {
      if (now >= kill_at_) node_.workers.Sync(uid);
      member.report_deadline = now + kLastStatusWait;
      return now > member.deadline + kShutdownSlack;
    }
    member.report_deadline = std::min(member.report_deadline, now + kLastStatusWait);
    if (pod != nullptr && AwaitsRelease(*pod) && now < member.report_deadline) return false;
    if (csi_ != nullptr) csi_->Release(uid);
    member = {Member::Step::kUnpublishing, now + kShutdownUnpublishWait};
  }
  if (member.step == Member::Step::kUnpublishing) {
    const bool busy = HasActionInProgress(pod) || (csi_ != nullptr && csi_->IsReleasing(uid));
    if (busy && now < member.deadline) return false;
    if (csi_ != nullptr && !csi_->TargetPathsOf(uid).empty()) {
      node_.logger.Warning(
          "the CSI driver has not unmounted the volumes of pod %s; they are detached without it, "
          "so writes that it has cached may be lost",
          StoppingPodName(uid, pod));
    }
    if (pod != nullptr && !pod->busy && !later_groups_.empty()) UnmountRemaining(uid, *pod);
    member = {Member::Step::kUnmounting, now + kShutdownSlack};
  }
  return !HasActionInProgress(pod) || now > member.deadline;
}

// Unmounts the node's own mounts, such as NFS, and those that a driver has failed to unmount.
void PodShutdown::UnmountRemaining(const std::string& uid, const PodRecord& pod) {
  if (!HasRealContainers(pod)) return;
  std::vector<std::string> paths;
  if (csi_ != nullptr) paths = csi_->TargetPathsOf(uid);
  for (const corev1::Volume& volume : pod.object->As<corev1::Pod>().spec().volumes()) {
    if (!IsStorageVolume(volume)) continue;
    paths.push_back(absl::StrCat(node_.workers.PlacesOf(uid, pod).volumes_dir, "/", volume.name()));
  }
  if (paths.empty()) return;
  node_.workers.RunAction(
      uid,
      [paths] {
        absl::Status result;
        for (const std::string& path : paths) result.Update(FlushAndUnmount(path));
        return result;
      },
      [this](const absl::Status& status) {
        if (!status.ok()) node_.logger.Warning("cached writes may be lost: %s", status.message());
      });
}

bool PodShutdown::HasOrderedWork() const {
  return !later_groups_.empty() || absl::c_any_of(current_, [this](const auto& member) {
    return csi_ != nullptr && !csi_->TargetPathsOf(member.first).empty();
  });
}

void PodShutdown::Expedite() {
  const absl::Duration start = node_.loop->clock().Monotonic();
  Notification done;
  std::function<void()> check = [&] {
    if (!node_.running || !HasOrderedWork()) {
      // The last group keeps its short grace period, if its turn has only just come.
      const bool in_grace = node_.running && !current_.empty() && kill_at_ > start &&
                            node_.loop->clock().Monotonic() < kill_at_;
      if (!in_grace) return done.Notify();
    } else if (node_.loop->clock().Monotonic() > start + kExpeditedWait) {
      node_.logger.Warning("killing pods before their volumes are unmounted; writes may be lost");
      return done.Notify();
    }
    node_.loop->PostAfter(kShutdownPoll, [&check] { check(); });
  };
  node_.loop->Post([&] {
    kill_at_ = start;
    check();
  });
  done.WaitForNotification();
}

bool PodShutdown::Forbids(const PodRecord& pod, const PodPlan& plan) const {
  return began_ && HasRealContainers(pod) &&
         (plan.action == PodPlan::Action::kStartSandbox ||
          plan.action == PodPlan::Action::kStartContainer ||
          plan.action == PodPlan::Action::kReplaceContainer);
}

bool PodShutdown::Controls(const PodRecord& pod) const {
  if (!began_ || !HasRealContainers(pod) || waiting_.contains(pod.object->meta().uid()) ||
      FinishedByItself(pod)) {
    return false;
  }
  return !pod.object->meta().has_deletion_timestamp() || kill_at_ < absl::InfiniteDuration();
}

PodPlan PodShutdown::Plan(const std::string& uid, PodRecord& pod) const {
  const absl::Time now = node_.loop->clock().Now();
  PodPlan plan = node_.loop->clock().Monotonic() >= kill_at_
                     ? PlanImmediateKill(pod)
                     : PlanShutdown(pod.object->As<corev1::Pod>(), pod.state, pod.memory, now);
  if (plan.whole_pod && !pod.memory.ending_since) pod.memory.ending_since = now;
  if (plan.wake_at < absl::InfiniteFuture()) {
    pod.wake = node_.loop->PostByWallClock(plan.wake_at + absl::Milliseconds(1),
                                           [this, uid] { node_.workers.Sync(uid); });
  }
  return plan;
}

std::vector<StoppingPod> PodShutdown::Pending() {
  Advance();
  std::vector<StoppingPod> out;
  const absl::Duration now = node_.loop->clock().Monotonic();
  for (const auto& [uid, member] : current_) {
    out.push_back({StoppingPodName(uid, node_.Find(uid)),
                   std::max(member.deadline - now, absl::ZeroDuration())});
  }
  return out;
}

}  // namespace skiff::node
