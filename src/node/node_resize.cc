// Node giving containers other resources while they run: whether there are as many (resize.h), and
// the steps. Some are for another image as well: the container ends, only to run again.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "node/node.h"
#include "node/pods/resize.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kResizeRetry = absl::Seconds(10);

// Until the node knows all of its pods it does not know what is free: what was said stays.
ResizeDelay SaidBefore(const corev1::Pod& pod) {
  const auto* said = api::FindCondition(pod.status().conditions(), "PodResizePending");
  if (said != nullptr) return {said->reason(), said->message()};
  return {"Deferred", "Node does not know yet which pods it has"};
}

// Those that `which` names are to begin with what the pod asks for now.
template <typename Which>
void BeginWith(const corev1::Pod& pod, const Which& which, ResizeMemory* resize) {
  for (const auto* list : {&pod.spec().containers(), &pod.spec().init_containers()}) {
    for (const corev1::Container& container : *list) {
      if (which(container.name())) resize->given[container.name()] = container.resources();
    }
  }
}

}  // namespace

void Node::Judge(const std::string& uid, Pod& pod) {
  const auto& typed = pod.object->As<corev1::Pod>();
  std::optional<ResizeDelay>& delay = pod.memory.resize.delay;
  deferred_.erase(uid);
  delay.reset();
  // What the pod came to the node with: only what it asks for later is judged.
  const auto is_new = [&](const std::string& name) {
    return ResourcesNow(typed, pod.memory, name) == nullptr;
  };
  BeginWith(typed, is_new, &pod.memory.resize);
  if (IsTerminal(typed) || !IsToBeResized(typed, pod.memory)) return NoteResize(pod, "");
  if (!pod.runtime->CanResize()) {
    delay = {"Infeasible", absl::StrCat("runtime ", pod.runtime->name(),
                                        " does not change the resources of running containers")};
  } else if (!pods_informer_.synced()) {
    delay = SaidBefore(typed);
  } else {
    delay = JudgeResize(typed, KeptForOthers(uid),
                        {{"cpu", api::Quantity::FromMilli(options_.cpu_millis)},
                         {"memory", api::Quantity::FromInt(options_.memory_bytes)}});
  }
  if (delay && delay->reason == "Deferred") deferred_.insert(uid);
  NoteResize(pod, delay ? delay->reason : "Started");
  if (delay) return;
  // An init container that has completed needs no resize either.
  const auto has_no_process = [&](const std::string& name) {
    const runtime::ContainerState* state = FindContainer(pod.state, name);
    const auto& inits = typed.spec().init_containers();
    return state == nullptr ||
           (state->phase == runtime::ContainerPhase::kExited &&
            std::any_of(inits.begin(), inits.end(), [&](const corev1::Container& init) {
              return init.name() == name && !IsSidecar(init, true);
            }));
  };
  BeginWith(typed, has_no_process, &pod.memory.resize);
}

api::ResourceAmounts Node::KeptForOthers(const std::string& uid) const {
  api::ResourceAmounts out;
  for (const auto& [other_uid, other] : pods_) {
    if (other_uid == uid || other->object == nullptr) continue;
    const auto& typed = other->object->As<corev1::Pod>();
    if (IsTerminal(typed)) continue;
    api::AddAmounts(other->memory.resize.delay
                        ? api::PodRequests(AllocatedSpec(typed, other->memory))
                        : api::PodRequests(typed.spec()),
                    &out);
  }
  return out;
}

// Says what is new. `what`: "Started", "Deferred", "Infeasible", or "" if the pod has what it asks
// for.
void Node::NoteResize(Pod& pod, const std::string& what) {
  const auto& typed = pod.object->As<corev1::Pod>();
  const std::string now =
      what.empty() ? "" : absl::StrCat(what, " ", typed.metadata().generation());
  const std::string before = std::exchange(pod.memory.resize.told, now);
  if (now == before) return;
  pod.memory.resize.error.clear();  // What is asked for anew is tried at once.
  pod.memory.resize.retry = absl::InfinitePast();
  if (what.empty()) {
    if (!absl::StartsWith(before, "Started")) return;
    Say(pod, "Normal", "ResizeCompleted",
        absl::StrCat("Pod resize completed: ", DescribeResize(typed, "")));
  } else if (what == "Started") {
    Say(pod, "Normal", "ResizeStarted",
        absl::StrCat("Pod resize started: ", DescribeResize(typed, "")));
  } else {
    Say(pod, "Warning", absl::StrCat("Resize", what),
        absl::StrCat("Pod resize ", what, ": ",
                     DescribeResize(typed, pod.memory.resize.delay->message)));
  }
}

void Node::LookAtDeferred(const std::string& but) {
  if (deferred_.empty()) return;
  const bool waits = deferred_.contains(but);
  for (const std::string& uid : std::exchange(deferred_, {})) {
    if (uid != but) Sync(uid);  // Which puts it back, if it must wait on.
  }
  if (waits) deferred_.insert(but);
}

void Node::ReplaceContainer(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  const auto& typed = pod->object->As<corev1::Pod>();
  const std::string& name = plan.container;
  const auto sick = pod->memory.unhealthy.find(name);
  if (sick == pod->memory.unhealthy.end() ||
      sick->second.attempt != FindContainer(pod->state, name)->attempt) {
    return EndToRunAgain(uid, name, typed.spec().termination_grace_period_seconds(),
                         absl::StrCat("Container ", name, " definition changed, will be restarted"),
                         false);
  }
  const PodMemory::Unhealthy why = sick->second;
  const ContainerPtr container = FindSpec(typed, name);
  const std::string& policy =
      container->has_restart_policy() ? container->restart_policy() : typed.spec().restart_policy();
  if (policy != "Never") {
    return EndToRunAgain(uid, name, why.grace_seconds, why.why + ", will be restarted", true);
  }
  Stopping(uid, name, why.grace_seconds, why.why);
  Sync(uid);
}

void Node::EndToRunAgain(const std::string& uid, const std::string& name, int64_t grace_seconds,
                         const std::string& why, bool unrecorded_too) {
  const PodPtr pod = Find(uid);
  ResizeMemory record = pod->memory.resize;
  const int attempt = FindContainer(pod->state, name)->attempt;
  record.ended[name] = attempt;
  // Kept before it is told to end: who finds that it did must know that its work is not done.
  RunAction(
      uid,
      [dir = PlacesOf(uid, *pod).volumes_dir, record] { return KeepResizeRecord(dir, record); },
      [this, uid, name, attempt, grace_seconds, why, unrecorded_too](const absl::Status& kept) {
        const PodPtr now = Find(uid);
        ResizeMemory& resize = now->memory.resize;
        resize.error = std::string(kept.message());
        if (!kept.ok()) resize.retry = loop_->clock().Now() + kResizeRetry;
        const runtime::ContainerState* found = FindContainer(now->state, name);
        if ((!kept.ok() && !unrecorded_too) || now->object == nullptr || found == nullptr ||
            found->attempt != attempt || found->phase != runtime::ContainerPhase::kRunning) {
          return;
        }
        resize.ended[name] = attempt;
        Stopping(uid, name, grace_seconds, why);
      });
}

void Node::ResizeContainer(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  const auto& typed = pod->object->As<corev1::Pod>();
  const std::string& name = plan.container;
  const ContainerPtr container = FindSpec(typed, name);
  if (IsRestartedForResize(typed, pod->memory, *container)) {
    return EndToRunAgain(uid, name, typed.spec().termination_grace_period_seconds(),
                         absl::StrCat("Container ", name, " resize requires restart"), false);
  }
  RunAction(
      uid,
      [runtime = pod->runtime, uid, name, to = ResourcesOf(*container, typed)] {
        return runtime->ResizeContainer(uid, name, to);
      },
      [this, uid, name, given = container->resources()](const absl::Status& status) {
        ResizeMemory& resize = Find(uid)->memory.resize;
        resize.error = std::string(status.message());
        if (status.ok()) {
          resize.given[name] = given;
        } else {
          resize.retry = loop_->clock().Now() + kResizeRetry;
        }
      });
}

}  // namespace skiff::node
