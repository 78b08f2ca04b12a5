#include "controllers/sleep/sleep_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "api/scale.h"
#include "api/storage.h"
#include "controllers/service_pods.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

using api::SleepPhase;

// How long a wake-up waits for the scale-down before it to take effect.
constexpr absl::Duration kScaleDownPatience = absl::Seconds(2);

struct WorkloadProgress {
  int32_t replicas = 0;
  bool observed = false;  // Its controller has seen the current spec.
  bool complete = false;  // It has exactly the pods that it should have, and they are ready.
};

WorkloadProgress ProgressOfWorkload(const api::Object& workload) {
  const auto progress = [&](const auto& typed, bool updates_all) {
    const auto& status = typed.status();
    const int32_t replicas = typed.spec().replicas();
    const bool observed = status.observed_generation() >= workload.meta().generation();
    return WorkloadProgress{replicas, observed,
                            observed && status.replicas() == replicas &&
                                status.ready_replicas() == replicas &&
                                (!updates_all || status.updated_replicas() == replicas)};
  };
  if (&workload.resource() == &api::ResourceOf<appsv1::Deployment>()) {
    const auto& deployment = workload.As<appsv1::Deployment>();
    return progress(deployment, !deployment.spec().paused());
  }
  const auto& set = workload.As<appsv1::StatefulSet>();
  const auto& strategy = set.spec().update_strategy();
  return progress(set, strategy.type() != "OnDelete" && strategy.rolling_update().partition() == 0);
}

bool DeletesClaimsWhenScaled(const api::ObjectPtr& workload) {
  if (&workload->resource() != &api::ResourceOf<appsv1::StatefulSet>()) return false;
  const auto& spec = workload->As<appsv1::StatefulSet>().spec();
  return !spec.volume_claim_templates().empty() &&
         spec.persistent_volume_claim_retention_policy().when_scaled() == "Delete";
}

bool HasReadyEndpoint(const SleepObserved::Service& service) {
  return absl::c_any_of(service.slices, [](const api::ObjectPtr& slice) {
    return absl::c_any_of(slice->As<discoveryv1::EndpointSlice>().endpoints(), [](const auto& one) {
      const auto& state = one.conditions();
      return (!state.has_ready() || state.ready()) && !state.terminating();
    });
  });
}

// An empty value removes the annotation.
void PutSleepAnnotation(const char* key, const std::string& value, metav1::ObjectMeta* meta) {
  if (value.empty()) {
    meta->mutable_annotations()->erase(key);
  } else {
    (*meta->mutable_annotations())[key] = value;
  }
}

void WriteSleepOfWorkload(const api::Object& workload, bool asleep, const std::string& ports,
                          Plan* plan) {
  const int32_t current = ProgressOfWorkload(workload).replicas;
  const int32_t size = std::max(current, api::AsleepReplicasOf(workload.message()));
  const int32_t replicas = asleep ? 0 : size;
  const std::string remembered = asleep && size > 0 ? absl::StrCat(size) : "";
  if (replicas == current &&
      remembered == api::AnnotationValue(workload.meta(), api::kAsleepReplicasAnnotation) &&
      ports == api::AnnotationValue(workload.meta(), api::kWakePortsAnnotation)) {
    return;
  }
  api::MessagePtr changed = workload.Copy();
  api::SetReplicas(changed.get(), replicas);
  PutSleepAnnotation(api::kAsleepReplicasAnnotation, remembered, api::MutableMetaOf(changed.get()));
  PutSleepAnnotation(api::kWakePortsAnnotation, ports, api::MutableMetaOf(changed.get()));
  plan->writes.push_back(client::Write::Update(std::move(changed)));
}

void WriteSleepOfService(const api::ObjectPtr& object, SleepPhase phase, const std::string& message,
                         const std::string& state, absl::Time now, Plan* plan) {
  const auto& service = object->As<corev1::Service>();
  const auto* shown = api::FindCondition(service.status().conditions(), api::kAsleepCondition);
  const SleepPhase before = api::SleepPhaseOf(service);
  if (before == phase && (shown == nullptr ? "" : shown->message()) == message &&
      api::AnnotationValue(object->meta(), api::kSleepStateAnnotation) == state) {
    return;
  }
  auto changed = object->CopyAs<corev1::Service>();
  PutSleepAnnotation(api::kSleepStateAnnotation, state, changed->mutable_metadata());
  auto* conditions = changed->mutable_status()->mutable_conditions();
  if (phase == SleepPhase::kNone) {
    api::RemoveCondition(api::kAsleepCondition, conditions);
  } else {
    api::SetCondition(api::kAsleepCondition, phase == SleepPhase::kAsleep ? "True" : "False",
                      api::SleepPhaseName(phase), message, now, conditions);
  }
  plan->writes.push_back(client::Write::Update(std::move(changed), "status"));
  if (before == phase) return;
  if (phase == SleepPhase::kUnsupported) {
    plan->events.push_back({object, "Warning", "CannotSleep", message});
  } else if (phase == SleepPhase::kAsleep || phase == SleepPhase::kWaking) {
    plan->events.push_back({object, "Normal", api::SleepPhaseName(phase), message});
  }
}

class SleepPass {
 public:
  SleepPass(const SleepObserved& observed, SleepMemory* memory)
      : observed_(observed), memory_(memory) {
    for (const SleepObserved::Service& service : observed.services) {
      const api::SleepSettings own = *api::SleepSettingsOf(service.object->meta());
      idle_after_ = std::max(idle_after_, own.idle_after);
      wake_timeout_ = std::max(wake_timeout_, own.wake_timeout);
      busy_ |= service.busy;
      has_endpoint_ |= HasReadyEndpoint(service);
    }
    for (const api::ObjectPtr& workload : observed.workloads) {
      const WorkloadProgress progress = ProgressOfWorkload(*workload);
      sleeping_ |= api::AsleepReplicasOf(workload->message()) > 0;
      running_ |= progress.replicas > 0;
      seen_ &= progress.observed;
      complete_ &= progress.complete;
    }
  }

  Plan Run() && {
    const auto [phase, message] = Decide();
    if (!api::HoldsConnections(phase)) *memory_ = {};
    for (const api::ObjectPtr& workload : observed_.workloads) {
      WriteSleepOfWorkload(*workload, phase == SleepPhase::kAsleep,
                           phase == SleepPhase::kUnsupported ? "" : PortsOf(*workload), &plan_);
    }
    for (const SleepObserved::Service& service : observed_.services) {
      WriteSleepOfService(service.object, phase, message, StateOf(*service.object, phase),
                          observed_.now, &plan_);
    }
    return std::move(plan_);
  }

 private:
  using Decision = std::pair<SleepPhase, std::string>;
  using State = SleepMemory::State;

  static Decision Asleep() {
    return {SleepPhase::kAsleep, "The workload has zero replicas until the next connection"};
  }
  static Decision Waking() { return {SleepPhase::kWaking, "The workload is starting"}; }

  bool AnyIn(SleepPhase phase) const {
    return absl::c_any_of(observed_.services, [phase](const SleepObserved::Service& service) {
      return api::SleepPhaseOf(service.object->As<corev1::Service>()) == phase;
    });
  }

  // Returns whether the state has lasted that long, and otherwise plans a reconcile for then.
  bool HasLasted(State state, absl::Duration time) {
    if (std::exchange(memory_->state, state) != state) memory_->since = observed_.now;
    memory_->since = std::min(memory_->since, observed_.now);  // The clock may have been set back.
    if (observed_.now >= memory_->since + time) return true;
    plan_.WakeAt(memory_->since + time);
    return false;
  }

  // Pods that never become ready, or never stay so, must not run for ever.
  bool HasBeenQuietForLong() {
    int64_t generations = 0;
    for (const api::ObjectPtr& one : observed_.workloads) generations += one->meta().generation();
    if (std::exchange(memory_->generations, generations) != generations || busy_) {
      memory_->quiet_since = absl::InfiniteFuture();
    }
    if (busy_) return false;
    memory_->quiet_since = std::min(memory_->quiet_since, observed_.now);
    const absl::Time due = memory_->quiet_since + wake_timeout_ + idle_after_;
    if (observed_.now < due) plan_.WakeAt(due);
    return observed_.now >= due;
  }

  Decision Decide() {
    if (observed_.workloads.empty()) {
      return {SleepPhase::kNoWorkload, "The selector matches no Deployment or StatefulSet"};
    }
    if (absl::c_any_of(observed_.workloads, DeletesClaimsWhenScaled)) {
      return {SleepPhase::kUnsupported,
              "Sleep would delete the StatefulSet's claims; set "
              "persistentVolumeClaimRetentionPolicy.whenScaled to Retain"};
    }
    if (!sleeping_ && !running_) {
      return {SleepPhase::kScaledToZero, "The workload was scaled to zero, and stays there"};
    }
    if (sleeping_) return DecideAsleep();
    if (!observed_.has_pod_network) {
      return {SleepPhase::kUnsupported, "No node has a pod network in which to hold connections"};
    }
    return DecideAwake();
  }

  Decision DecideAsleep() {
    if (running_) return Waking();
    if (!busy_) return Asleep();
    // An earlier wake-up could publish pods that their controller is just about to delete.
    const bool scaled_down = complete_ && !has_endpoint_;
    if (!scaled_down && !(HasLasted(State::kAsleep, kScaleDownPatience) && seen_)) return Asleep();
    *memory_ = {};
    return Waking();
  }

  Decision DecideAwake() {
    if (AnyIn(SleepPhase::kAsleep)) {  // A user has scaled the workload up.
      *memory_ = {};
      return Waking();
    }
    bool due = complete_ ? HasLasted(State::kRunning, idle_after_)
                         : HasLasted(State::kStarting, wake_timeout_ + idle_after_);
    due |= HasBeenQuietForLong();
    if (due && !busy_ && observed_.node_problem.empty()) {
      if (absl::c_all_of(observed_.services, [](const SleepObserved::Service& service) {
            return service.confirmed &&
                   api::SleepPhaseOf(service.object->As<corev1::Service>()) == SleepPhase::kIdle;
          })) {
        return Asleep();
      }
      return {SleepPhase::kIdle, "Waiting for all nodes to confirm that no connection is open"};
    }
    if (AnyIn(SleepPhase::kWaking) && !has_endpoint_) return Waking();
    if (due && !busy_) {
      return {SleepPhase::kAwake, absl::StrCat("Sleep is not possible: ", observed_.node_problem)};
    }
    return {SleepPhase::kAwake, "The workload is running"};
  }

  std::string PortsOf(const api::Object& workload) const {
    std::set<std::string> ports;
    for (const SleepObserved::Service& one : observed_.services) {
      const auto& service = one.object->As<corev1::Service>();
      if (!SelectsWorkload(service, workload)) continue;
      for (const corev1::ServicePort& port : service.spec().ports()) {
        const auto& target = port.target_port();
        ports.insert(absl::StrCat(
            target.str_val().empty() ? absl::StrCat(target.int_val()) : target.str_val(), "/",
            port.protocol()));
      }
    }
    return absl::StrJoin(ports, ",");
  }

  std::string StateOf(const api::Object& object, SleepPhase phase) const {
    if (!api::HoldsConnections(phase)) return "";
    const auto& service = object.As<corev1::Service>();
    api::SleepState state;
    if (phase == SleepPhase::kWaking && api::SleepPhaseOf(service) == SleepPhase::kWaking) {
      state.stale_slices_revision = api::SleepState::Of(object.meta()).stale_slices_revision;
    } else if (phase == SleepPhase::kWaking && !has_endpoint_) {
      state.stale_slices_revision = observed_.slices_revision;
    }
    for (const api::ObjectPtr& workload : observed_.workloads) {
      if (!SelectsWorkload(service, *workload)) continue;
      const corev1::PodTemplateSpec& from = PodTemplateOfWorkload(*workload);
      corev1::Pod& pod = state.pods.emplace_back();
      *pod.mutable_metadata() = from.metadata();
      *pod.mutable_spec() = from.spec();
      if (&workload->resource() != &api::ResourceOf<appsv1::StatefulSet>()) continue;
      const int32_t first = workload->As<appsv1::StatefulSet>().spec().ordinals().start();
      auto& labels = *pod.mutable_metadata()->mutable_labels();
      labels["statefulset.kubernetes.io/pod-name"] =
          absl::StrCat(workload->meta().name(), "-", first);
      labels["apps.kubernetes.io/pod-index"] = absl::StrCat(first);
    }
    return state.Encode();
  }

  const SleepObserved& observed_;
  SleepMemory* const memory_;
  absl::Duration idle_after_;
  absl::Duration wake_timeout_;
  bool busy_ = false;
  bool has_endpoint_ = false;
  bool sleeping_ = false;
  bool running_ = false;
  bool seen_ = true;
  bool complete_ = true;
  Plan plan_;
};

}  // namespace

std::string SleepObstacle(const corev1::Service& service) {
  if (const auto settings = api::SleepSettingsOf(service.metadata()); !settings.ok()) {
    return absl::StrCat("The Service cannot sleep: ", settings.status().message());
  }
  if (!HasPods(service)) return "A Service without a selector has no workload to scale";
  if (IsHeadless(service)) {
    return "Clients of a headless Service connect to its pods directly; give it a cluster IP";
  }
  if (service.metadata().labels().contains("service.kubernetes.io/service-proxy-name")) {
    return "Another Service proxy handles this Service";
  }
  const auto is_sctp = [](const corev1::ServicePort& port) { return port.protocol() == "SCTP"; };
  return absl::c_any_of(service.spec().ports(), is_sctp) ? "SCTP connections cannot be held" : "";
}

const corev1::PodTemplateSpec& PodTemplateOfWorkload(const api::Object& workload) {
  return &workload.resource() == &api::ResourceOf<appsv1::Deployment>()
             ? workload.As<appsv1::Deployment>().spec().template_()
             : workload.As<appsv1::StatefulSet>().spec().template_();
}

bool SelectsWorkload(const corev1::Service& service, const api::Object& workload) {
  const auto& labels = PodTemplateOfWorkload(workload).metadata().labels();
  return absl::c_all_of(service.spec().selector(), [&](const auto& wanted) {
    const auto label = labels.find(wanted.first);
    return label != labels.end() && label->second == wanted.second;
  });
}

Plan PlanSleep(const SleepObserved& observed, SleepMemory* memory) {
  return SleepPass(observed, memory).Run();
}

Plan PlanUngroupedService(const api::ObjectPtr& service, absl::Time now) {
  Plan plan;
  if (api::HasIdleTime(service->meta())) {
    WriteSleepOfService(service, SleepPhase::kUnsupported,
                        SleepObstacle(service->As<corev1::Service>()), "", now, &plan);
  } else {
    WriteSleepOfService(service, SleepPhase::kNone, "", "", now, &plan);
  }
  return plan;
}

Plan PlanUngroupedWorkload(const api::Object& workload) {
  Plan plan;
  WriteSleepOfWorkload(workload, /*asleep=*/false, "", &plan);
  return plan;
}

}  // namespace skiff::controllers
