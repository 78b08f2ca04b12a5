#include "node/node.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "api/on_demand.h"
#include "api/same.h"
#include "api/time.h"
#include "base/list_directory.h"
#include "base/notification.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/user_namespace.h"
#include "node/containers/pod_spec.h"
#include "node/containers/run_outputs.h"
#include "node/csi/csi_volumes.h"
#include "node/pods/host_network_ports.h"
#include "node/pods/on_demand.h"
#include "node/pods/pod_refusal.h"
#include "node/pods/pod_start_queue.h"
#include "node/pods/resize.h"
#include "node/probes/handlers.h"
#include "node/termination/shim_limits.h"
#include "node/volumes/host_paths.h"
#include "node/volumes/kept_files.h"
#include "node/volumes/local_path_deleter.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/storage_volumes.h"
#include "node/volumes/volumes.h"
#include "runtime/file_tree.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kStopGrace = absl::Seconds(5);
constexpr absl::Duration kStateRetry = absl::Seconds(1);

void BeginEndingPod(const NodeContext& node, absl::Time now, PodRecord& pod) {
  pod.memory.ending_since = now;
  if (!pod.object->meta().has_deletion_timestamp() &&
      DeadlineExceeded(pod.object->As<corev1::Pod>(), now)) {
    node.RecordEvent(pod, "Normal", "DeadlineExceeded",
                     "Pod was active on the node longer than the specified deadline");
  }
}

template <typename... Parts>
void ForgetInAll(const std::string& uid, Parts&... parts) {
  (parts.Forget(uid), ...);
}

client::WatchOptions OfNode(const std::string& name) {
  client::WatchOptions options;
  options.field_selector = absl::StrCat("spec.nodeName=", name);
  return options;
}

client::WatchOptions ByName(const std::string& name) {
  client::WatchOptions options;
  options.field_selector = absl::StrCat("metadata.name=", name);
  return options;
}

// What a volume may show of a pod, of that which can change.
bool FieldsChanged(const api::Object& before, const api::Object& now) {
  return !api::SameEntries(before.meta().labels(), now.meta().labels()) ||
         !api::SameEntries(before.meta().annotations(), now.meta().annotations());
}

}  // namespace

Node::Node(NodeOptions options, client::Client* client, UvExecutor* loop, WorkPool* pool,
           Logger logger, Metrics* metrics)
    : Node(std::move(options), client, loop, loop, pool, std::move(logger), metrics) {}

Node::Node(NodeOptions options, client::Client* client, Executor* loop, WorkPool* pool,
           Logger logger, Metrics* metrics)
    : Node(std::move(options), client, loop, nullptr, pool, std::move(logger), metrics) {}

Node::Node(NodeOptions options, client::Client* client, Executor* loop, UvExecutor* uv_loop,
           WorkPool* pool, Logger logger, Metrics* metrics)
    : options_(std::move(options)),
      client_(client),
      loop_(loop),
      uv_loop_(uv_loop),
      shared_pool_(pool),
      logger_(std::move(logger)),
      events_(client, loop, "kubelet", "kubelet", options_.name),
      pods_informer_(client, loop, api::ResourceOf<corev1::Pod>(), OfNode(options_.name)),
      node_informer_(client, loop, api::ResourceOf<corev1::Node>(), ByName(options_.name)),
      pod_status_(context_, devices_, metrics),
      reports_(context_, this, &hooks_pool_, metrics) {}

Node::~Node() {
  *alive_ = false;
  for (auto& [uid, pod] : pods_) CancelTimers(*pod);
}

void Node::CancelTimers(Pod& pod) {
  if (pod.wake != 0) loop_->Cancel(std::exchange(pod.wake, 0));
  pod_status_.CancelDelay(pod);
}

void Node::OnHeartbeat() {
  logs_.Rotate();
  // The notice of an exit can be lost, when the disk is full or inotify has reached a limit.
  std::vector<std::string> live;
  for (const auto& [uid, pod] : pods_) {
    if (pod->state && pod->state->alive && pod->runtime->HasShims()) live.push_back(uid);
  }
  for (const std::string& uid : live) OnRuntimeChange(uid);
  evictor_.MeasureDisks();
  CollectImages();
}

void Node::Start() {
  for (const auto& [name, runtime] : options_.runtimes) {
    runtime->SetListener([this, alive = alive_, loop = loop_](const std::string& uid) {
      loop->Post([this, alive, uid] {
        if (*alive) OnRuntimeChange(uid);
      });
    });
  }
  loop_->Post([this, alive = alive_] {
    if (*alive) StartOnLoop();
  });
}

void Node::StartOnLoop() {
  running_ = true;
  if (!options_.lightweight && !options_.state_dir.empty()) spare_disk_.Discard();
  AdoptFound();
  pods_informer_.AddHandler(
      [this](const api::ObjectPtr& before, const api::ObjectPtr& now) { OnPod(before, now); });
  node_informer_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    node_status_.OnNode(before, now);
  });
  const bool simulated =
      std::none_of(options_.runtimes.begin(), options_.runtimes.end(),
                   [](const auto& entry) { return entry.second->RunsProcesses(); });
  volume_deleter_ = std::make_unique<LocalPathDeleter>(
      client_, loop_, &hooks_pool_, simulated ? "" : LocalPathDir(options_.state_dir));
  node_informer_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before != nullptr || now != nullptr) volume_deleter_->OnNode(now);
  });
  if (options_.host_paths != nullptr && uv_loop_ != nullptr) {
    csi_ = std::make_unique<CsiVolumes>(context_, uv_loop_, &hooks_pool_);
    plugins_.AddHandler(kCsiPluginType, csi_->plugin_handler());
    node_informer_.AddHandler([this](const auto&, const auto&) { csi_->OnNodeChanged(); });
  }
  node_informer_.Start();
  pods_informer_.Start();
  evictor_.CheckPressureLater();
  limitations_.Start();
  plugins_.AddHandler(kDevicePluginType, &device_plugins_);
  plugins_.Start();
  if (options_.memory.has_value()) node_status_.Resume(*options_.memory);
}

bool Node::Settled() const {
  return running_ && node_informer_.current() && pods_informer_.current() && actions_ == 0 &&
         node_status_.Settled() && volume_deleter_->Settled() && releases_.empty() &&
         std::none_of(pods_.begin(), pods_.end(), [](const auto& entry) {
           const Pod& pod = *entry.second;
           return pod.dirty || (pod.awaits_admission && !pod.memory.refusal) ||
                  pod.reporting.writing || (pod.busy && !pod.paused) ||
                  (pod.reporting.timer != 0 && AnyRunning(pod.state) && pod.runtime->HasShims());
         });
}

std::vector<std::string> Node::Running() const {
  std::vector<std::string> out;
  for (const auto& [uid, pod] : pods_) {
    if (pod->object == nullptr || !pod->state.has_value()) continue;
    for (const runtime::ContainerState& container : pod->state->containers) {
      if (container.phase != runtime::ContainerPhase::kRunning) continue;
      out.push_back(absl::StrCat(pod->object->meta().namespace_(), "/", pod->object->meta().name(),
                                 "/", container.name));
    }
  }
  std::sort(out.begin(), out.end());
  return out;
}

NodeMemory Node::Memory() const {
  NodeMemory out;
  node_status_.Save(&out);
  for (const auto& [uid, pod] : pods_) out.pods[uid] = {pod->memory, pod->seen_ends};
  return out;
}

// What an earlier manager left running. Pods that the API does not bind to this node (any more) go
// once the view is complete; so do the addresses of pods that are neither here nor there.
void Node::AdoptFound() {
  retain_ = true;
  for (const auto& [name, runtime] : options_.runtimes) {
    const auto found = runtime->List();
    if (!found.ok()) {
      logger_.Error("cannot list the pods of %s: %s", name, found.status().message());
      retain_ = false;
      continue;
    }
    for (const runtime::PodState& state : *found) {
      auto pod = std::make_shared<Pod>();
      pod->runtime = runtime;
      pod->state = state;
      pod->memory.resize = ReadResizeRecord(PlacesOf(state.uid, *pod).volumes_dir);
      for (const auto& container : state.containers) {
        // It has begun: what was reported of it is newer.
        pod->memory.resize.given.erase(container.name);
        if (container.phase == runtime::ContainerPhase::kExited) {
          pod->seen_ends[container.name] = container.attempt;
        }
      }
      if (options_.memory.has_value()) {
        const auto known = options_.memory->pods.find(state.uid);
        if (known != options_.memory->pods.end()) {
          pod->memory = known->second.memory;
          pod->seen_ends = known->second.seen_ends;
        }
      }
      freezer_.Adopt(state.uid, *pod);
      pods_[state.uid] = pod;
    }
  }
}

// A pod that is to run here has its address in the API, too, while it does not run yet.
void Node::RetainAddresses() {
  if (!std::exchange(retain_, false)) return;
  std::set<std::string> uids;
  for (const auto& [uid, pod] : pods_) {
    if (pod->state || (pod->object != nullptr && !IsTerminal(pod->object->As<corev1::Pod>()))) {
      uids.insert(uid);
    }
  }
  for (const auto& [runtime, network] : options_.networks) {
    if (const absl::Status kept = network->Retain(uids); !kept.ok()) {
      logger_.Error("cannot take back the addresses of pods that are gone: %s", kept.message());
    }
  }
}

// Of pods that were removed when a manager was killed.
void Node::RemoveForgottenVolumes() {
  for (const std::string& uid : ListDirectory(KeptFilesDir(options_.state_dir, ""))) {
    if (!pods_.contains(uid)) RemoveKeptFiles(uid);
  }
  for (const std::string& uid : ListDirectory(VolumesDir(""))) {
    if (pods_.contains(uid)) continue;
    hooks_pool_.Run([dir = VolumesDir(uid), logger = logger_] {
      if (const absl::Status removed = RemoveVolumes(dir); !removed.ok()) {
        logger.Error("cannot remove the volumes of a pod that is gone: %s", removed.message());
      }
    });
  }
}

// What is left after a failure is deleted at the kubelet's next start.
void Node::RemoveKeptFiles(const std::string& uid) {
  hooks_pool_.Run([dir = KeptFilesDir(options_.state_dir, uid), logger = logger_] {
    if (const absl::Status removed = runtime::RemoveTree(dir); !removed.ok()) {
      logger.Error("cannot remove the kept files of a deleted pod: %s", removed.message());
    }
  });
}

// A manager may have been killed between a sandbox and its network.
bool Node::LacksNetwork(const Pod& pod) const {
  return pod.state && pod.state->alive && pod.ip.empty() && context_.HasOwnAddress(pod);
}

runtime::Runtime* Node::RuntimeFor(const corev1::Pod& pod) const {
  const std::string name = pod.spec().has_runtime_class_name() ? pod.spec().runtime_class_name()
                                                               : options_.default_runtime;
  const auto it = options_.runtimes.find(name);
  return it == options_.runtimes.end() ? nullptr : it->second;
}

void Node::OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (!running_) return;
  if (before == nullptr && now == nullptr) {
    // The view is complete: what it does not have is nobody's.
    RetainAddresses();
    RemoveForgottenVolumes();
    log_links_.Start();
    if (csi_ != nullptr) csi_->OnPodsListed();
    std::vector<std::string> orphans;
    for (const auto& [uid, pod] : pods_) {
      if (pod->object == nullptr) orphans.push_back(uid);
    }
    for (const std::string& uid : orphans) Sync(uid);
    return;
  }
  for (const auto& [runtime, network] : options_.networks) network->OnPod(before, now);
  const std::string& uid = now != nullptr ? now->meta().uid() : before->meta().uid();
  if (now != nullptr && before != nullptr && before->meta().uid() != uid) {
    // Replaced under the same name between two looks.
    if (const PodPtr old = Find(before->meta().uid())) OnForgotten(*old, before);
    volumes_.Unfollow(before->meta().uid());
    Sync(before->meta().uid());
  }
  PodPtr& pod = pods_[uid];
  if (pod == nullptr) {
    if (now == nullptr) {
      pods_.erase(uid);
      return;
    }
    pod = std::make_shared<Pod>();
  }
  if (now != nullptr) {
    // The response to a status write can be ahead of the watch.
    if (pod->object == nullptr || pod->object->revision() <= now->revision()) pod->object = now;
    const auto& typed = now->As<corev1::Pod>();
    if (IsTerminal(typed)) {
      unfinished_.erase(uid);
    } else {
      unfinished_.insert(uid);
    }
    if (pod->runtime == nullptr) pod->runtime = RuntimeFor(typed);
    if (pod->ip.empty()) {
      pod->ip = typed.status().pod_ip();
      if (typed.status().pod_ips_size() > 1) pod->secondary_ip = typed.status().pod_ips(1).ip();
    }
    // The previous kubelet may have died before it wrote a status, or had another address.
    if (pod->state && (pod->ip.empty() || pod->state->alive) && context_.HasHostAddress(*pod)) {
      pod->ip = options_.host_ip;
      pod->secondary_ip = options_.secondary_host_ip;
    }
    if (pod->runtime == nullptr && before == nullptr) {
      Say(*pod, "Warning", "FailedCreatePodSandBox",
          absl::StrCat("no runtime on this node for RuntimeClass \"",
                       typed.spec().runtime_class_name(), "\""));
    }
    if (before == nullptr && !IsTerminal(typed)) OnNewPod(uid, pod);
    if (before != nullptr) {
      ForgetOldImages(before->As<corev1::Pod>(), typed, &pod->memory);
      if (ShowsPodFields(typed.spec()) && FieldsChanged(*before, *now)) pod->stale_volumes = true;
      limitations_.OnPodChanged(*before, *pod);
    }
  } else {
    OnForgotten(*pod, before);
    volumes_.Unfollow(uid);
  }
  Sync(uid);
  LookAtDeferred(uid);
}

void Node::OnNewPod(const std::string& uid, const PodPtr& pod) {
  const auto& typed = pod->object->As<corev1::Pod>();
  if (!typed.status().has_start_time()) pod->reporting.first_seen = loop_->clock().Monotonic();
  Admit(uid, *pod);
  limitations_.Admit(uid, *pod);
  ReportHostNetworkClashes(context_, pod);
  for (const std::string& field : UnsupportedFields(typed, PlacesOf(uid, *pod).on_host)) {
    Say(*pod, "Warning", "UnsupportedField", field);
  }
  volumes_.Follow(uid, *pod);
  pod->stale_volumes = pod->state.has_value();  // While no manager looked.
  if (options_.lightweight && uv_loop_ != nullptr && !std::exchange(pod->busy, true)) {
    PodStartQueue::Add(uv_loop_, [this, alive = alive_, uid = uid, waiting = pod] {
      waiting->busy = false;
      if (*alive) Look(uid);
    });
  }
}

void Node::OnForgotten(Pod& pod, const api::ObjectPtr& last) {
  if (pod.removed || !AnyRunning(pod.state)) {
    pod.object = nullptr;
    return;
  }
  auto leaving = last->CopyAs<corev1::Pod>();
  metav1::ObjectMeta* meta = leaving->mutable_metadata();
  if (!meta->has_deletion_timestamp()) {
    *meta->mutable_deletion_timestamp() = api::MakeTime(loop_->clock().Now());
    meta->set_deletion_grace_period_seconds(leaving->spec().termination_grace_period_seconds());
  }
  pod.object = api::Object::Make(std::move(leaving));
  pod.gone = true;
}

void Node::OnRuntimeChange(const std::string& uid) {
  const PodPtr pod = Find(uid);
  if (pod == nullptr || pod->removed) return;
  pod->dirty = true;
  if (!pod->busy) Look(uid);
}

// Plans anew, on the newest state: what was heard while an action ran may be younger than what was
// read at its end. Read on the pool, for it touches files.
void Node::Look(const std::string& uid) {
  const PodPtr pod = Find(uid);
  if (!running_ || pod == nullptr) return;  // What was done may have been its last.
  if (!pod->dirty || pod->removed) return Sync(uid);
  pod->dirty = false;
  RunAction(
      uid, [] { return absl::OkStatus(); }, [](const absl::Status&) {});
}

void Node::CountedPool::Run(Executor::Task work) {
  ++node_->actions_;
  // A thread cannot join itself, so the loop releases it.
  auto alone = std::make_shared<std::unique_ptr<TaskThread>>();
  Executor::Task counted = [node = node_, alive = node_->alive_, loop = node_->loop_,
                            work = std::move(work), alone]() mutable {
    std::move(work)();
    loop->Post([node, alive, alone = std::move(alone)] {
      if (!*alive) return;
      if (--node->actions_ == 0 && node->idle_) std::exchange(node->idle_, nullptr)();
    });
  };
  if (own_threads_ > 0 && node_->uv_loop_ != nullptr) {
    if (own_ == nullptr) own_ = std::make_unique<ElasticPool>(own_threads_);
    if (own_->TryRun(&counted)) return;
  } else if (own_threads_ == kOneEach && node_->uv_loop_ != nullptr) {
    if (auto thread = TaskThread::Start(&counted); thread.ok()) {
      *alone = *std::move(thread);
      return;
    }
  }
  // Also when the host has no PID left: these threads exist already, and can stop the pod.
  node_->shared_pool_->Run(std::move(counted));
}

// Carries out one step for the pod on the pool, reads its state after it, and looks what is next.
void Node::RunAction(const std::string& uid, std::function<absl::Status()> work,
                     std::function<void(absl::Status)> then, bool tears_down) {
  const PodPtr pod = Find(uid);
  pod->busy = true;
  // A network file system, a large volume or a large input may block for long, which must not delay
  // other pods. Neither must a teardown, which waits for RCU grace periods and for the disk.
  const bool own_thread =
      (tears_down && pod->runtime->RunsProcesses()) ||
      (pod->object != nullptr && pod->runtime->HasShims() &&
       client::HasDataInputs(pod->object->meta())) ||
      (pod->object != nullptr && HasStorageVolumes(pod->object->As<corev1::Pod>().spec()));
  CountedPool& pool = own_thread                 ? slow_actions_pool_
                      : pod->runtime->HasShims() ? shim_actions_pool_
                                                 : pool_;
  pool.Run([this, alive = alive_, loop = loop_, uid, runtime = pod->runtime, work = std::move(work),
            then = std::move(then)] {
    absl::Status status = work();
    auto state = runtime->State(uid);
    loop->Post([this, alive, uid, then, status = std::move(status), state = std::move(state)] {
      if (!*alive) return;
      const PodPtr done = Find(uid);
      if (done == nullptr) return;
      if (!state.ok() && !absl::IsNotFound(state.status())) {
        // An unreadable pod is not a missing one, whose containers would be started again.
        logger_.Warning("cannot read the state of pod %s: %s", uid, state.status().message());
        loop_->PostAfter(kStateRetry, [this, alive, uid, then, status] {
          if (*alive && running_ && Find(uid))
            RunAction(
                uid, [status] { return status; }, then);
        });
        return;
      }
      done->busy = false;
      const std::optional<runtime::PodState> before = std::move(done->state);
      done->state.reset();
      if (state.ok()) done->state = *state;
      CountEnds(*done);
      logs_.EndFollowers(uid, *done);
      then(status);
      NoteStarts(uid, before);
      if (!done->busy) Look(uid);
    });
  });
}

// Leaves the pod alone for a while, after something failed that is to be tried again.
void Node::Pause(const std::string& uid, absl::Duration time) {
  const PodPtr pod = Find(uid);
  pod->busy = pod->paused = true;
  loop_->PostAfter(time, [this, alive = alive_, uid] {
    if (!*alive) return;
    const PodPtr again = Find(uid);
    if (again == nullptr) return;
    again->busy = again->paused = false;
    Look(uid);
  });
}

// Ends in a row make the pauses between restarts longer; ten minutes of running make up for them.
void Node::CountEnds(Pod& pod) {
  if (!pod.state) return;
  for (const runtime::ContainerState& container : pod.state->containers) {
    if (container.phase != runtime::ContainerPhase::kExited) continue;
    const auto seen = pod.seen_ends.find(container.name);
    if (seen != pod.seen_ends.end() && seen->second >= container.attempt) continue;
    pod.seen_ends[container.name] = container.attempt;
    pod.memory.stops.erase(container.name);
    pod.memory.post_start.erase(container.name);
    // A run on demand has no back-off.
    if (pod.object != nullptr && api::RunsOnDemand(pod.object->As<corev1::Pod>(), container.name)) {
      continue;
    }
    const auto replaced = pod.memory.resize.ended.find(container.name);
    const auto sick = pod.memory.unhealthy.find(container.name);
    const bool unhealthy =
        sick != pod.memory.unhealthy.end() && sick->second.attempt == container.attempt;
    if (!unhealthy && replaced != pod.memory.resize.ended.end() &&
        replaced->second == container.attempt) {
      continue;
    }
    const bool long_run = container.finished_at - container.started_at > absl::Minutes(10);
    int& crashes = pod.memory.crashes[container.name];
    crashes = long_run ? 1 : crashes + 1;
    if (crashes > 1 && pod.object != nullptr && !pod.object->meta().has_deletion_timestamp()) {
      Say(pod, "Warning", "BackOff",
          absl::StrCat("Back-off restarting failed container ", container.name, " in pod ",
                       FullNameOf(pod.object->meta())),
          container.name);
    }
  }
}

void Node::Sync(const std::string& uid) {
  const PodPtr pod = Find(uid);
  if (pod != nullptr) logs_.EndFollowers(uid, *pod);
  if (pod != nullptr) log_links_.Update(uid, *pod);
  if (csi_ != nullptr) csi_->OnPodChanged(uid);
  if (pod == nullptr || !running_ || pod->busy) return;  // At its end the action comes back here.
  if (pod->awaits_admission && pod->object != nullptr &&
      !pod->object->meta().has_deletion_timestamp()) {
    return;
  }
  if (pod->wake != 0) loop_->Cancel(pod->wake);
  pod->wake = 0;
  if (pod->object == nullptr) {
    if (pod->runtime == nullptr ||
        (pod->removed && (pod->detached || context_.NetworkOf(*pod->runtime) == nullptr))) {
      CancelTimers(*pod);
      ForgetInAll(uid, probes_, freezer_, volumes_, devices_, run_inputs_);
      unfinished_.erase(uid);
      pods_.erase(uid);
      return;
    }
    if (pod->removed) return GiveBackAddress(uid);
    if (!pods_informer_.synced()) return;
    PodPlan remove;
    remove.action = PodPlan::Action::kRemove;
    return Act(uid, remove);
  }
  if (pod->runtime == nullptr) {
    if (pod->object->meta().has_deletion_timestamp()) pod_status_.DeleteObject(uid);
    return;
  }
  // Its object stays until the API has answered, which may take a while; longer where a finalizer
  // holds it, and then it says how its containers have ended.
  if (pod->removed) {
    if (!pod->object->meta().finalizers().empty()) pod_status_.Write(uid);
    if (csi_ != nullptr && csi_->Holds(uid)) return;
    return pod_status_.DeleteObject(uid);
  }
  if (AwaitsRunOutputs(*pod)) {
    if (!MustReportRunStart(*pod)) return StoreRunOutputs(context_, uid);
    if (!shutdown_.Controls(*pod)) return pod_status_.Write(uid);
  }
  if (freezer_.Update(uid, *pod, shutdown_.Controls(*pod))) return probes_.Update(uid, *pod);
  if (shutdown_.Controls(*pod)) {
    pod_status_.CancelDelay(*pod);
    return Act(uid, shutdown_.Plan(uid, *pod));
  }
  Judge(uid, *pod);
  probes_.Update(uid, *pod);  // First: what has not started yet holds others back.
  const absl::Time now = loop_->clock().Now();
  PodPlan plan = PlanPod(pod->object->As<corev1::Pod>(), pod->state, pod->memory, now);
  if (plan.action == PodPlan::Action::kStartContainer && LacksNetwork(*pod)) {
    plan.action = PodPlan::Action::kStartSandbox;
  }
  if (plan.whole_pod || IsTerminal(pod->object->As<corev1::Pod>())) run_inputs_.Forget(uid);
  if (MustWait(uid, *pod, plan)) plan.action = PodPlan::Action::kNone;
  if (plan.whole_pod && !pod->memory.ending_since) BeginEndingPod(context_, now, *pod);
  if (!pod_status_.Delays(uid, *pod, plan)) pod_status_.Write(uid);
  // How it ended must be said first: after that nobody knows. The answer leads back here.
  if (plan.action == PodPlan::Action::kRemove && pod->reporting.writing) return;
  if (plan.wake_at < absl::InfiniteFuture()) {
    pod->wake =
        loop_->PostByWallClock(plan.wake_at + absl::Milliseconds(1), [this, uid] { Sync(uid); });
  }
  if (plan.action != PodPlan::Action::kNone) return Act(uid, plan);
  if (SendRequestedSignal(context_, uid, *pod) || UpdateShimDeadline(context_, uid, *pod)) return;
  if (pod->stale_volumes && pod->state && pod->state->alive) volumes_.Refresh(uid);
}

bool Node::MustWait(const std::string& uid, Pod& pod, const PodPlan& plan) {
  const bool starts = plan.action == PodPlan::Action::kStartContainer;
  if (plan.action == PodPlan::Action::kRelease && uv_loop_ != nullptr &&
      releases_.Holds(uid, pod)) {
    return true;
  }
  return WaitsForImage(pod, plan) || shutdown_.Forbids(pod, plan) ||
         (starts && ((csi_ && csi_->IsPending(uid)) || run_inputs_.IsPending(uid)));
}

std::string Node::VolumesDir(const std::string& uid) const {
  return absl::StrCat(options_.state_dir, "/volumes/", uid);
}

PodPlaces Node::PlacesOf(const std::string& uid, const Pod& pod) const {
  PodPlaces places;
  const runtime::Runtime* const runtime = pod.runtime;
  if (runtime == nullptr || runtime->RunsProcesses()) places.volumes_dir = VolumesDir(uid);
  places.on_host = runtime != nullptr && runtime->UsesHostFileSystem();
  if (places.on_host || (runtime != nullptr && runtime->UsesImages())) {
    places.files_dir = VolumesDir(uid) + "/..files";
  }
  places.host_resolvers =
      Rootless() && !places.files_dir.empty() && context_.NetworkOf(*pod.runtime) == nullptr;
  places.local_path_dir = LocalPathDir(options_.state_dir);
  places.log_dir = absl::StrCat(options_.state_dir, "/logs/", uid);
  if (!places.volumes_dir.empty()) places.host_paths = options_.host_paths.get();
  places.node_name = options_.name;
  places.pod_ip = pod.ip;
  places.host_ip = options_.host_ip;
  places.secondary_pod_ip = pod.secondary_ip;
  places.secondary_host_ip = options_.secondary_host_ip;
  places.node_cpu_millis = options_.cpu_millis;
  places.node_memory_bytes = options_.memory_bytes;
  places.node_disk_bytes = options_.disk_bytes;
  places.cluster_dns = options_.cluster_dns;
  if (places.cluster_dns.empty() && !services_.dns_ip().empty())
    places.cluster_dns = {services_.dns_ip()};
  places.cluster_domain = options_.cluster_domain;
  return places;
}

void Node::Halt() {
  releases_.Flush();
  running_ = false;
  node_status_.Stop();
  pods_informer_.Stop();
  node_informer_.Stop();
  if (volume_deleter_ != nullptr) volume_deleter_->OnNode(nullptr);
  volumes_.Stop();
  if (csi_ != nullptr) csi_->Stop();
  probes_.Stop();
  freezer_.Stop();
  limitations_.Stop();
  plugins_.Stop();
  device_plugins_.Stop();
  devices_.Stop();
  for (auto& [uid, pod] : pods_) {
    CancelTimers(*pod);
    pod->pulls.clear();
  }
}

absl::Status Node::Stop(bool remove_pods) {
  if (remove_pods) shutdown_.Expedite();
  Notification halted;
  Notification done;
  struct InHook {
    runtime::Runtime* runtime;
    std::string uid;
    std::string container;
  };
  std::vector<InHook> in_hooks;
  loop_->Post([&] {
    Halt();
    for (auto& [uid, pod] : pods_) {
      for (const std::string& name : pod->memory.post_start) {
        in_hooks.push_back({pod->runtime, uid, name});
      }
      for (const auto& [name, stop] : pod->memory.stops) {
        if (stop.hook == ContainerStop::Hook::kRunning) {
          in_hooks.push_back({pod->runtime, uid, name});
        }
      }
    }
    idle_ = [&] { done.Notify(); };
    halted.Notify();
    if (actions_ == 0) std::exchange(idle_, nullptr)();
  });
  halted.WaitForNotification();
  // A hook may run for long; it ends with its container.
  for (const InHook& hook : in_hooks) {
    if (remove_pods) hook.runtime->KillContainer(hook.uid, hook.container).IgnoreError();
  }
  done.WaitForNotification();
  spare_disk_.Stop();
  return remove_pods ? RemoveAllPods() : absl::OkStatus();
}

// Says how the containers ended that will run again with the next manager. Pods with other policies
// are left to it: that a container was told to end and did so is no success of its work.
void Node::ReportEnds() {
  std::map<std::string, runtime::PodState> ends;
  for (const auto& [name, runtime] : options_.runtimes) {
    const auto found = runtime->List();
    if (!found.ok()) continue;
    for (const runtime::PodState& state : *found) ends[state.uid] = state;
  }
  Notification done;
  loop_->Post([&] {
    for (const auto& [uid, state] : ends) {
      const PodPtr pod = Find(uid);
      if (pod == nullptr || pod->object == nullptr) continue;
      if (pod->object->As<corev1::Pod>().spec().restart_policy() != "Always") continue;
      pod->state = state;
      pod_status_.Write(uid);
    }
    pod_status_.OnFlushed([&] { done.Notify(); });
  });
  done.WaitForNotification();
}

absl::Status Node::RemoveAllPods() {
  absl::Status result;
  std::vector<std::pair<runtime::Runtime*, runtime::PodState>> all;
  for (const auto& [name, runtime] : options_.runtimes) {
    const auto found = runtime->List();
    if (!found.ok()) continue;
    for (const runtime::PodState& state : *found) all.emplace_back(runtime, state);
  }
  bool any = false;
  for (const auto& [runtime, state] : all) {
    for (const auto& container : state.containers) {
      if (container.phase != runtime::ContainerPhase::kRunning) continue;
      const absl::Status sent = shutdown_.Includes(state.uid)
                                    ? runtime->KillContainer(state.uid, container.name)
                                    : SendStopSignal(runtime, state.uid, container.name);
      any = sent.ok() || any;
    }
  }
  // Those that end by themselves need not be waited for longer than they take.
  const absl::Duration end = loop_->clock().Monotonic() + kStopGrace;
  while (any && loop_->clock().Monotonic() < end) {
    any = false;
    for (const auto& [runtime, state] : all) {
      const auto now = runtime->State(state.uid);
      if (!now.ok()) continue;
      for (const auto& container : now->containers) {
        any = any || container.phase == runtime::ContainerPhase::kRunning;
      }
    }
    if (!any) break;
    Notification tick;
    loop_->PostAfter(absl::Milliseconds(20), [&] { tick.Notify(); });
    tick.WaitForNotification();
  }
  ReportEnds();
  for (const auto& [runtime, state] : all) {
    if (network::PodNetwork* network = context_.NetworkOf(*runtime)) {
      network->Detach(state.uid).IgnoreError();
    }
    // What is over holds nothing of the machine: its records and logs are its object's to keep.
    const bool keeps_log = access(KeptFilesDir(options_.state_dir, state.uid).c_str(), F_OK) == 0;
    result.Update(state.alive && !keeps_log ? runtime->RemovePod(state.uid)
                                            : runtime->StopPod(state.uid));
    result.Update(RemoveVolumes(VolumesDir(state.uid)));
  }
  if (csi_ != nullptr) result.Update(DetachPluginMounts(options_.host_paths->state_dir()));
  return result;
}

}  // namespace skiff::node
