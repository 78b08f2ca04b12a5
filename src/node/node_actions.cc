// Node's actions: what a plan asks for, carried out on the runtime.
#include <signal.h>

#include <algorithm>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "api/egress.h"
#include "api/on_demand.h"
#include "base/status.h"
#include "node/config/pod_rules.h"
#include "node/containers/image_settings.h"
#include "node/containers/image_volumes.h"
#include "node/containers/pod_env.h"
#include "node/containers/process_limits.h"
#include "node/containers/run_files.h"
#include "node/csi/csi_volumes.h"
#include "node/devices/device_assignment.h"
#include "node/node.h"
#include "node/pods/address_claim.h"
#include "node/pods/on_demand.h"
#include "node/pods/pending_link.h"
#include "node/pods/resize.h"
#include "node/probes/handlers.h"
#include "node/termination/shim_limits.h"
#include "node/volumes/kept_files.h"
#include "node/volumes/pod_disk.h"
#include "node/volumes/pod_token.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/volumes.h"
#include "runtime/file_tree.h"
#include "runtime/image/image_puller.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kRetry = absl::Seconds(2);
constexpr absl::Duration kStopRetry = absl::Seconds(1);
constexpr absl::Duration kDeviceRetry = absl::Seconds(1);
constexpr absl::Duration kAddressRetry = absl::Milliseconds(100);
constexpr absl::Duration kRemoveRetry = absl::Seconds(5);
// kubelet lets a postStart hook take as long as it likes; here it holds a thread of the pool.
constexpr absl::Duration kLongestPostStart = absl::Minutes(10);

// Returns what a container needs to restart while the API server is unreachable. A Secret volume
// keeps its files when its Secret is missing, unless it is optional: then it would be emptied.
std::vector<std::string> ReferencesForRestart(corev1::PodSpec spec) {
  const auto is_optional = [](const corev1::VolumeProjection& part) {
    return part.secret().optional() || part.config_map().optional();
  };
  for (corev1::Volume& volume : *spec.mutable_volumes()) {
    corev1::VolumeSource* source = volume.mutable_volume_source();
    if (!source->secret().optional()) source->clear_secret();
    const auto& parts = source->projected().sources();
    if (std::none_of(parts.begin(), parts.end(), is_optional)) source->clear_projected();
  }
  return ReferencesOf(spec);
}

// Init containers and hooks often create the Secrets that later containers read, and simulated ones
// do not. So with auto-completion this returns a simulated container without its variables.
std::unique_ptr<corev1::Container> WithoutSimulatedEnv(const NodeOptions& options,
                                                       const runtime::Runtime& runtime,
                                                       const corev1::Container& container) {
  if (options.pod_rules == nullptr || !options.pod_rules->auto_complete()) return nullptr;
  if (runtime.RunsProcesses()) return nullptr;
  auto bare = std::make_unique<corev1::Container>(container);
  bare->clear_env();
  bare->clear_env_from();
  for (auto& mount : *bare->mutable_volume_mounts()) mount.clear_sub_path_expr();
  return bare;
}

absl::Status ApplyAnnotations(const NodeOptions& options, const runtime::Runtime& runtime,
                              const corev1::Pod& pod, const corev1::Container& container,
                              const PodPlaces& places, runtime::ContainerSpec* spec) {
  SKIFF_RETURN_IF_ERROR(ApplyImageSettings(options, runtime, pod, container, spec));
  SKIFF_RETURN_IF_ERROR(ApplyProcessLimits(pod, runtime, spec));
  return UseKeptFiles(pod, runtime, options.state_dir, places.log_dir, spec);
}

// Returns the pod as its containers are started: without a resize that has to wait.
api::ObjectPtr WithAllocatedResources(const PodRecord& pod) {
  if (!pod.memory.resize.delay) return pod.object;
  auto allocated = pod.object->CopyAs<corev1::Pod>();
  *allocated->mutable_spec() = AllocatedSpec(pod.object->As<corev1::Pod>(), pod.memory);
  return api::Object::Make(std::move(allocated));
}

}  // namespace

void Node::Act(const std::string& uid, const PodPlan& plan) {
  switch (plan.action) {
    case PodPlan::Action::kNone:
      return;
    case PodPlan::Action::kStartSandbox:
      return StartSandbox(uid);
    case PodPlan::Action::kStartContainer:
      return devices_.Concerns(*Find(uid)) ? PrepareDevices(uid, plan) : StartContainer(uid, plan);
    case PodPlan::Action::kResizeContainer:
      return ResizeContainer(uid, plan);
    case PodPlan::Action::kReplaceContainer:
      return ReplaceContainer(uid, plan);
    case PodPlan::Action::kPreStop:
      return PreStop(uid, plan);
    case PodPlan::Action::kStopContainer:
    case PodPlan::Action::kKillContainer:
      return StopContainer(uid, plan);
    case PodPlan::Action::kRelease:
      return Release(uid);
    case PodPlan::Action::kRemove:
      return Remove(uid);
  }
}

// A container is to be stopped from now on.
void Node::Stopping(const std::string& uid, const std::string& name, int64_t grace_seconds,
                    const std::string& why) {
  const PodPtr pod = Find(uid);
  ContainerStop stop;
  stop.since = loop_->clock().Now();
  stop.grace_seconds = grace_seconds;
  if (pod->memory.stops.emplace(name, stop).second) Say(*pod, "Normal", "Killing", why, name);
}

void Node::PreStop(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  const ContainerPtr container = FindSpec(pod->object->As<corev1::Pod>(), plan.container);
  Stopping(uid, plan.container, plan.grace_seconds,
           absl::StrCat("Stopping container ", plan.container));
  pod->memory.stops[plan.container].hook = ContainerStop::Hook::kRunning;
  RunHookOf(uid, *container, container->lifecycle().pre_stop(),
            absl::Seconds(std::max<int64_t>(plan.grace_seconds, 1)),
            [this, uid, name = plan.container](const absl::Status& status) {
              const PodPtr now = Find(uid);
              const auto stop = now->memory.stops.find(name);
              if (stop != now->memory.stops.end()) stop->second.hook = ContainerStop::Hook::kDone;
              if (!status.ok()) {
                Say(*now, "Warning", "FailedPreStopHook", "PreStopHook failed",
                    name);  // What it said may be secret.
              }
            });
  Sync(uid);
}

// SIGTERM, or SIGKILL.
void Node::StopContainer(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  Stopping(uid, plan.container, plan.grace_seconds,
           absl::StrCat("Stopping container ", plan.container));
  ContainerStop& stop = pod->memory.stops[plan.container];
  runtime::Runtime* runtime = pod->runtime;
  const auto retry_on_failure = [this, uid, name = plan.container](const absl::Status& status) {
    if (!absl::IsResourceExhausted(status) && !absl::IsUnavailable(status) &&
        !absl::IsUnknown(status)) {
      return;
    }
    logger_.Warning("cannot stop container %s of pod %s: %s", name, uid, status.message());
    auto& stops = Find(uid)->memory.stops;
    const auto failed = stops.find(name);
    if (failed == stops.end()) return;
    if (!std::exchange(failed->second.killed, false)) failed->second.term_sent.reset();
    Pause(uid, kStopRetry);
  };
  if (plan.action == PodPlan::Action::kKillContainer) {
    stop.killed = true;
    return RunAction(
        uid, [runtime, uid, name = plan.container] { return runtime->KillContainer(uid, name); },
        retry_on_failure);
  }
  stop.term_sent = loop_->clock().Now();
  RunAction(uid, StopSignalCall(*pod, plan, shutdown_.Controls(*pod)), retry_on_failure);
}

// Runs beside the pod's other actions.
void Node::RunHookOf(const std::string& uid, const corev1::Container& container,
                     const corev1::LifecycleHandler& hook, absl::Duration timeout,
                     std::function<void(absl::Status)> then) {
  const PodPtr pod = Find(uid);
  const auto done = [this, alive = alive_, uid, then = std::move(then)](absl::Status status) {
    if (!*alive || Find(uid) == nullptr) return;
    then(std::move(status));
    Sync(uid);
  };
  if (hook.has_sleep()) {
    loop_->PostAfter(std::min(SleepOf(hook), timeout), [done] { done(absl::OkStatus()); });
    return;
  }
  HandlerTarget target = context_.TargetOf(uid, *pod, container);
  target.handler = &hook == &container.lifecycle().pre_stop() ? "preStop" : "postStart";
  hooks_pool_.Run([hook, target, timeout, done, loop = loop_] {
    absl::Status status = RunHook(hook, target, timeout);
    loop->Post([done, status = std::move(status)] { done(status); });
  });
}

void Node::PostStart(const std::string& uid, const corev1::Container& container) {
  Find(uid)->memory.post_start.insert(container.name());
  RunHookOf(uid, container, container.lifecycle().post_start(), kLongestPostStart,
            [this, uid, name = container.name()](const absl::Status& status) {
              OnPostStart(uid, name, status);
            });
}

void Node::OnPostStart(const std::string& uid, const std::string& name,
                       const absl::Status& status) {
  const PodPtr pod = Find(uid);
  if (pod->memory.post_start.erase(name) == 0 || pod->object == nullptr || status.ok()) return;
  Say(*pod, "Warning", "FailedPostStartHook", "PostStartHook failed", name);
  Stopping(uid, name, pod->object->As<corev1::Pod>().spec().termination_grace_period_seconds(),
           "FailedPostStartHook");
}

// What stays of a finished pod are its records and logs.
void Node::Release(const std::string& uid) {
  const PodPtr pod = Find(uid);
  pod->memory.released = true;
  runtime::Runtime* runtime = pod->runtime;
  RunAction(
      uid,
      [this, runtime, uid] {
        absl::Status result = runtime->StopPod(uid);
        if (network::PodNetwork* network = context_.NetworkOf(*runtime))
          result.Update(network->Detach(uid));
        result.Update(RemoveVolumes(VolumesDir(uid)));
        return result;
      },
      [this, uid](const absl::Status& status) {
        volumes_.Unfollow(uid);
        if (status.ok()) return;
        logger_.Error("cannot give up the sandbox of pod %s: %s", uid, status.message());
        Find(uid)->memory.released = false;
        Pause(uid, kRemoveRetry);
      },
      /*tears_down=*/true);
}

void Node::Remove(const std::string& uid) {
  services_.Forget(uid);
  runtime::Runtime* runtime = Find(uid)->runtime;
  const auto has_kept_files = std::make_shared<bool>(false);
  RunAction(
      uid,
      [this, runtime, uid, has_kept_files, log_dir = PlacesOf(uid, *Find(uid)).log_dir] {
        // The sandbox first: what it has mounted cannot be removed.
        absl::Status result = runtime->RemovePod(uid);
        // The runtime removes the logs, unless its record of the pod was lost or never written.
        if (runtime->HasShims()) result.Update(runtime::RemoveTree(log_dir));
        result.Update(RemoveVolumes(VolumesDir(uid)));
        *has_kept_files = result.ok() && runtime->UsesImages() &&
                          ReleaseKeptImage(KeptFilesDir(options_.state_dir, uid));
        return result;
      },
      [this, uid, has_kept_files](const absl::Status& status) {
        Find(uid)->removed = status.ok();
        if (*has_kept_files) RemoveKeptFiles(uid);
        if (status.ok()) return;
        logger_.Error("cannot remove pod %s: %s", uid, status.message());
        Pause(uid, kRemoveRetry);
      },
      /*tears_down=*/!Find(uid)->memory.released);
}

// Only once its object is gone: until then the API says that the address is this pod's.
void Node::GiveBackAddress(const std::string& uid) {
  network::PodNetwork* network = context_.NetworkOf(*Find(uid)->runtime);
  RunAction(
      uid, [network, uid] { return network->Detach(uid); },
      [this, uid](const absl::Status& status) {
        Find(uid)->detached = status.ok();
        if (status.ok()) return;
        logger_.Error("cannot take back the address of pod %s: %s", uid, status.message());
        Pause(uid, kRemoveRetry);
      },
      /*tears_down=*/!Find(uid)->memory.released);
}

void Node::StartSandbox(const std::string& uid) {
  const PodPtr pod = Find(uid);
  const auto& typed = pod->object->As<corev1::Pod>();
  const PodPlaces places = PlacesOf(uid, *pod);
  runtime::PodSpec spec = MakePodSpec(typed, places);
  runtime::Runtime* runtime = pod->runtime;
  if (options_.pod_rules != nullptr && !runtime->RunsProcesses()) {
    options_.pod_rules->AddAnnotations(typed, "", &spec.annotations);
  }
  network::PodNetwork* network =
      context_.HasOwnAddress(*pod) ? context_.NetworkOf(*runtime) : nullptr;
  auto address = std::make_shared<network::PodAddress>();
  if (context_.HasHostAddress(*pod)) {
    if (api::HasEgressRules(typed.metadata())) {
      Say(*pod, "Warning", "FailedCreatePodSandBox",
          "Failed to create pod sandbox: egress rules need a pod network, and this pod would "
          "share the node's");
      return Pause(uid, kRetry);
    }
    address->ip = options_.host_ip;
    address->secondary_ip = options_.secondary_host_ip;
  }
  ResizeMemory resize = pod->memory.resize;
  if (typed.status().qos_class() == "BestEffort") resize.given.clear();  // It cannot be resized.
  const bool makes_directories = !has_pod_directories_ && !places.volumes_dir.empty();
  pod->link_is_pending = network != nullptr && runtime->HasShims() && uv_loop_ != nullptr;
  releases_.OnPodStart();
  RunAction(
      uid,
      [this, runtime, spec, network, address, makes_directories, places, object = pod->object,
       only_reserves = pod->link_is_pending, claim = AddressClaim(context_, typed),
       resize = std::move(resize)]() -> absl::Status {
        SKIFF_RETURN_IF_ERROR(claim.Submit(network));
        if (makes_directories) {
          runtime::MakeSpreadDirectory(options_.state_dir + "/volumes");
          runtime::MakeSpreadDirectory(options_.state_dir + "/logs");
        }
        SKIFF_RETURN_IF_ERROR(KeepResizeRecord(places.volumes_dir, resize));
        SKIFF_RETURN_IF_ERROR(
            MakeKeptFilesDir(object->As<corev1::Pod>(), *runtime, options_.state_dir));
        MakeEmptyDirsForDrivers(object->As<corev1::Pod>(), places);
        const auto mounting = MountPodDiskAhead(object->As<corev1::Pod>(), places, &spare_disk_);
        SKIFF_ASSIGN_OR_RETURN(const runtime::PodState state, runtime->StartPod(spec));
        if (network == nullptr) return absl::OkStatus();
        SKIFF_ASSIGN_OR_RETURN(*address, only_reserves ? network->Reserve(spec.uid)
                                                       : network->Attach(spec.uid, state.head_pid));
        return absl::OkStatus();
      },
      [this, uid, address, makes_directories](const absl::Status& status) {
        const PodPtr started = Find(uid);
        if (makes_directories || !status.ok()) has_pod_directories_ = status.ok();
        if (status.ok()) {
          started->ip = address->ip;
          started->secondary_ip = address->secondary_ip;
          return;
        }
        // Tried again after a while: half a sandbox is none.
        started->state.reset();
        if (AddressClaim::MustWait(status)) return Pause(uid, kAddressRetry);
        OnSandboxFailure(uid, status);
      });
  if (runtime->HasShims()) services_.Prefetch(uid);
}

void Node::OnSandboxFailure(const std::string& uid, const absl::Status& status) {
  Say(*Find(uid), "Warning", "FailedCreatePodSandBox",
      absl::StrCat("Failed to create pod sandbox: ", status.message()));
  Pause(uid, kRetry);
}

// An earlier kubelet may have been killed between the address and the link.
network::PodNetwork* Node::NetworkToConnect(const Pod& pod) const {
  if (!pod.state || !pod.runtime->HasShims() || uv_loop_ == nullptr ||
      !context_.HasOwnAddress(pod)) {
    return nullptr;
  }
  return pod.link_is_pending || pod.state->containers.empty() ? context_.NetworkOf(*pod.runtime)
                                                              : nullptr;
}

void Node::PrepareDevices(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  pod->busy = true;
  const bool was_deleted = pod->object->meta().has_deletion_timestamp();
  devices_.Prepare(uid, plan.container, [=, this](const absl::Status& status) {
    pod->busy = false;
    if (pod->object != nullptr && pod->object->meta().has_deletion_timestamp() == was_deleted) {
      if (status.ok()) return StartContainer(uid, plan);
      OnStartResult(uid, plan, status);
    }
    if (!pod->busy) Look(uid);
  });
}

void Node::StartContainer(const std::string& uid, const PodPlan& plan) {
  const PodPtr pod = Find(uid);
  pod->busy = true;
  const auto launch = [this, alive = alive_, uid,
                       plan](const absl::StatusOr<References>& references) {
    if (!*alive) return;
    if (!references.ok()) return Postpone(uid, references.status());
    services_.Fetch(uid, [this, uid, plan,
                          references = *references](const absl::StatusOr<Variables>& services) {
      if (!services.ok()) return Postpone(uid, services.status());
      LaunchContainer(uid, plan, references, *services);
    });
  };
  const auto& typed = pod->object->As<corev1::Pod>();
  volumes_.FetchReferences(
      pod->object,
      WithRunInputs(typed, pod->runtime->UsesHostFileSystem()
                               ? ReferencesOf(MountableSpec(typed, PlacesOf(uid, *pod)))
                               : ReferencesOf(typed.spec())),
      [this, alive = alive_, object = pod->object, launch,
       restarts = plan.attempt > 0](const absl::StatusOr<References>& references) {
        if (!*alive || !restarts || !absl::IsUnavailable(references.status())) {
          return launch(references);
        }
        volumes_.FetchReferences(object, ReferencesForRestart(object->As<corev1::Pod>().spec()),
                                 launch);
      });
}

void Node::Postpone(const std::string& uid, const absl::Status& why) {
  if (Find(uid) == nullptr || !running_) return;
  logger_.Warning("cannot read what pod %s needs: %s", uid, why.message());
  Pause(uid, kRetry);
}

void Node::LaunchContainer(const std::string& uid, const PodPlan& plan,
                           const References& references, Variables services) {
  const PodPtr now = Find(uid);
  if (now == nullptr || !running_) return;
  if (now->object == nullptr) {
    now->busy = false;
    return Sync(uid);
  }
  Judge(uid, *now);  // It may have asked for more while its references were fetched.
  const api::ObjectPtr object = WithAllocatedResources(*now);
  runtime::Runtime* runtime = now->runtime;
  PodPlaces places = PlacesOf(uid, *now);
  places.service_env = std::move(services);
  places.warn = context_.WarnerFor(uid);
  const bool has_volumes = csi_ == nullptr || !runtime->RunsProcesses() ||
                           csi_->Request(object->As<corev1::Pod>(), references, &places);
  auto inputs = has_volumes ? run_inputs_.Request(uid, plan.container, references) : std::nullopt;
  if (!inputs) {
    now->busy = false;
    return Look(uid);
  }
  const absl::Time deadline = ShimDeadlineOf(object->As<corev1::Pod>(), now->reporting.start_time);
  const auto linked = std::make_shared<absl::Status>();
  RunAction(
      uid,
      [runtime, object, plan, deadline, places, references, uid, options = &options_,
       inputs = StagingSource{*std::move(inputs), options_.blob_cache, &running_},
       puller = PullerOf(*now), add_plugin_devices = devices_.EditFor(uid, plan.container),
       check_image = ImageCheck(*now, plan.container), network = NetworkToConnect(*now),
       linked]() -> absl::Status {
        PendingLink link(network, runtime, uid, linked.get());
        const auto& typed = object->As<corev1::Pod>();
        const ContainerPtr container = SpecToStart(typed, plan.container);
        if (container == nullptr) return absl::OkStatus();
        SKIFF_RETURN_IF_ERROR(check_image(*container));
        // Whatever comes of it; and before, for a manager may have been killed over it.
        const auto unstage = [&places] {
          if (!places.volumes_dir.empty()) RemoveStaging(places.volumes_dir).IgnoreError();
        };
        unstage();
        const absl::Cleanup after = unstage;
        const auto bare = WithoutSimulatedEnv(*options, *runtime, *container);
        auto spec =
            MakeContainerSpec(typed, bare ? *bare : *container, plan.attempt, places, references);
        if (!spec.ok() && IsMountFailure(spec.status())) return spec.status();
        if (!spec.ok()) return absl::InvalidArgumentError(spec.status().message());
        if (puller != nullptr) {
          SKIFF_RETURN_IF_ERROR(ResolveImageVolumes(*puller->store(), places.volumes_dir, &*spec));
        }
        SKIFF_RETURN_IF_ERROR(
            ApplyAnnotations(*options, *runtime, typed, *container, places, &*spec));
        SKIFF_RETURN_IF_ERROR(
            AssignDevices(options->devices, places.volumes_dir, typed, *container, &*spec));
        SKIFF_RETURN_IF_ERROR(add_plugin_devices(&*spec));
        SKIFF_RETURN_IF_ERROR(StageRunFiles(typed, places, references, inputs, &*spec));
        spec->limits = ShimLimitsOf(typed, *container, deadline);
        spec->before_start = [&link] { return link.Wait(); };
        return runtime->StartContainer(uid, *spec).status();
      },
      [this, uid, plan, object, deadline, linked](const absl::Status& status) {
        Find(uid)->link_is_pending = !linked->ok();
        if (!linked->ok()) return OnSandboxFailure(uid, *linked);
        const ContainerPtr container = FindSpec(object->As<corev1::Pod>(), plan.container);
        if (status.ok() && container != nullptr) {
          Find(uid)->memory.resize.given[plan.container] = container->resources();
          Find(uid)->memory.shim_deadline = deadline;
        }
        OnStartResult(uid, plan, status);
      });
}

void Node::OnStartResult(const std::string& uid, const PodPlan& plan, const absl::Status& status) {
  const PodPtr pod = Find(uid);
  if (pod->object == nullptr) return;
  if (absl::IsNotFound(status) && pod->state && pod->state->alive && BeginPull(uid, plan)) return;
  if (IsDeviceShortage(status)) {
    Say(*pod, "Normal", "WaitingForDevices", std::string(status.message()), plan.container);
    pod_status_.Write(uid);
    return Pause(uid, kDeviceRetry);
  }
  if (!status.ok()) return OnStartFailure(uid, plan, status);
  const ContainerPtr container = FindSpec(pod->object->As<corev1::Pod>(), plan.container);
  pod->memory.failures.erase(plan.container);
  FinishPull(*pod, *container);
  Say(*pod, "Normal", "Created", "Container created", plan.container);
  const runtime::ContainerState* state = FindContainer(pod->state, plan.container);
  if (state != nullptr && state->phase != runtime::ContainerPhase::kCreated) {
    OnStarted(uid, *container);
  }
}

void Node::NoteStarts(const std::string& uid, const std::optional<runtime::PodState>& before) {
  const PodPtr pod = Find(uid);
  if (!before || pod == nullptr || pod->object == nullptr) return;
  for (const runtime::ContainerState& then : before->containers) {
    if (then.phase != runtime::ContainerPhase::kCreated) continue;
    const runtime::ContainerState* now = FindContainer(pod->state, then.name);
    const ContainerPtr container = FindSpec(pod->object->As<corev1::Pod>(), then.name);
    if (container == nullptr || now == nullptr || now->attempt != then.attempt) continue;
    if (now->phase != runtime::ContainerPhase::kCreated) OnStarted(uid, *container);
  }
}

void Node::OnStarted(const std::string& uid, const corev1::Container& container) {
  const PodPtr pod = Find(uid);
  Say(*pod, "Normal", "Started", "Container started", container.name());
  const runtime::ContainerState* state = FindContainer(pod->state, container.name());
  if (container.lifecycle().has_post_start() && state->phase == runtime::ContainerPhase::kRunning) {
    PostStart(uid, container);
  }
}

void Node::OnStartFailure(const std::string& uid, const PodPlan& plan, const absl::Status& status) {
  const PodPtr pod = Find(uid);
  // The sandbox went away underneath: it is made again first.
  if (absl::IsNotFound(status) && (!pod->state || !pod->state->alive)) return;
  StartFailure failure;
  failure.attempt = plan.attempt;
  failure.at = loop_->clock().Now();
  failure.message = std::string(status.message());
  const auto before = pod->memory.failures.find(plan.container);
  const bool again = before != pod->memory.failures.end() && !before->second.terminal;
  if (again) failure.count = before->second.count + 1;
  const ContainerPtr container = FindSpec(pod->object->As<corev1::Pod>(), plan.container);
  const RequiredImage image = ImageOfError(status, *container);
  failure.image = image.reference;
  if (IsMountFailure(status)) {
    Say(*pod, "Warning", "FailedMount", failure.message);  // Its containers are still being made.
  } else if (absl::IsNotFound(status) && image.pull_policy == "Never") {
    failure.reason = "ErrImageNeverPull";
    failure.message = absl::StrCat("Container image \"", failure.image,
                                   "\" is not present with pull policy of Never; load it with: "
                                   "skiff image load FILE");
    Say(*pod, "Warning", failure.reason, failure.message, plan.container);
    Say(*pod, "Warning", "Failed", "Error: ErrImageNeverPull", plan.container);
  } else if (absl::IsNotFound(status)) {
    failure.reason = "ErrImagePull";
    absl::StrAppend(&failure.message, "; or load it with: skiff image load FILE");
    Say(*pod, "Warning", "Failed",
        absl::StrCat("Failed to pull image \"", failure.image, "\": ", failure.message),
        plan.container);
    if (again) {
      Say(*pod, "Normal", "BackOff", absl::StrCat("Back-off pulling image \"", failure.image, "\""),
          plan.container);
    }
    Say(*pod, "Warning", "Failed", again ? "Error: ImagePullBackOff" : "Error: ErrImagePull",
        plan.container);
  } else if (absl::StartsWith(failure.message, "couldn't parse image name")) {
    failure.reason = "InvalidImageName";
    failure.message = absl::StrCat("Failed to apply default image tag \"", failure.image,
                                   "\": ", failure.message);
    Say(*pod, "Warning", "InspectFailed", failure.message, plan.container);
    Say(*pod, "Warning", "Failed", "Error: InvalidImageName", plan.container);
  } else {
    // Unless it was tried and did not start, it is the runtime that failed, not the container.
    failure.terminal = absl::IsFailedPrecondition(status);
    failure.reason = failure.terminal                  ? "StartError"
                     : absl::IsInvalidArgument(status) ? "CreateContainerConfigError"
                                                       : "CreateContainerError";
    // Unless the runtime tells of it as of every other end.
    const runtime::ContainerState* state = FindContainer(pod->state, plan.container);
    if (failure.terminal && (state == nullptr || state->attempt != plan.attempt)) {
      ++pod->memory.crashes[plan.container];
    }
    Say(*pod, "Warning", "Failed", absl::StrCat("Error: ", failure.message), plan.container);
  }
  if (api::RunsOnDemand(pod->object->As<corev1::Pod>(), plan.container)) {
    EndFailedRun(&failure);
    pod->memory.crashes.erase(plan.container);
  }
  pod->memory.failures[plan.container] = std::move(failure);
}

}  // namespace skiff::node
