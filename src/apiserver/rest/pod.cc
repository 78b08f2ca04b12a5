// What the server does to pods besides storing them.
#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/egress.h"
#include "api/pod_isolation.h"
#include "api/pod_resources.h"
#include "api/quantity.h"
#include "api/same.h"
#include "api/validation/validation.h"
#include "apiserver/rest/strategy.h"

namespace skiff::apiserver {

namespace {

// What an annotation of the time before the field asks for; null if it says nothing good.
std::optional<corev1::AppArmorProfile> ProfileOf(absl::string_view annotation) {
  corev1::AppArmorProfile profile;
  if (annotation == "unconfined") {
    profile.set_type("Unconfined");
  } else if (annotation == "runtime/default") {
    profile.set_type("RuntimeDefault");
  } else if (absl::ConsumePrefix(&annotation, "localhost/") && !annotation.empty()) {
    profile.set_type("Localhost");
    profile.set_localhost_profile(std::string(annotation));
  } else {
    return std::nullopt;
  }
  return profile;
}

void TakeOldProfile(const Env& env, const corev1::Pod& pod, corev1::Container* container) {
  const std::string key =
      absl::StrCat("container.apparmor.security.beta.kubernetes.io/", container->name());
  const auto found = pod.metadata().annotations().find(key);
  if (found == pod.metadata().annotations().end()) return;
  if (container->security_context().has_app_armor_profile()) return;
  const std::optional<corev1::AppArmorProfile> profile = ProfileOf(found->second);
  const corev1::PodSecurityContext& whole = pod.spec().security_context();
  if (profile.has_value()) {
    if (whole.has_app_armor_profile() && api::LooksSame(*profile, whole.app_armor_profile()))
      return;
    *container->mutable_security_context()->mutable_app_armor_profile() = *profile;
  }
  if (env.warnings == nullptr || !env.warns) return;
  env.warnings->push_back(
      absl::StrCat("metadata.annotations[", key,
                   "]: deprecated since v1.30; use the \"appArmorProfile\" field instead"));
}

using LabelKeys = google::protobuf::RepeatedPtrField<std::string>;

// The pods that have what this one has under those keys, or else (NotIn) those that have not.
void TakeOwnLabels(const corev1::Pod& pod, const LabelKeys& keys, const char* op,
                   metav1::LabelSelector* selector) {
  for (const std::string& key : keys) {
    const auto own = pod.metadata().labels().find(key);
    if (own == pod.metadata().labels().end()) continue;
    metav1::LabelSelectorRequirement* wanted = selector->add_match_expressions();
    wanted->set_key(key);
    wanted->set_operator_(op);
    wanted->add_values(own->second);
  }
}

void TakeOwnLabels(const corev1::Pod& pod, corev1::PodAffinityTerm* term) {
  if (!term->has_label_selector()) return;  // No pod is meant.
  TakeOwnLabels(pod, term->match_label_keys(), "In", term->mutable_label_selector());
  TakeOwnLabels(pod, term->mismatch_label_keys(), "NotIn", term->mutable_label_selector());
}

template <typename Affinity>
void TakeOwnLabels(const corev1::Pod& pod, Affinity* affinity) {
  for (auto& term : *affinity->mutable_preferred_during_scheduling_ignored_during_execution()) {
    TakeOwnLabels(pod, term.mutable_pod_affinity_term());
  }
  for (auto& term : *affinity->mutable_required_during_scheduling_ignored_during_execution()) {
    TakeOwnLabels(pod, &term);
  }
}

// Schedulers read selectors only.
void SettleLabelKeys(corev1::Pod* pod) {
  corev1::PodSpec* spec = pod->mutable_spec();
  if (spec->affinity().has_pod_affinity()) {
    TakeOwnLabels(*pod, spec->mutable_affinity()->mutable_pod_affinity());
  }
  if (spec->affinity().has_pod_anti_affinity()) {
    TakeOwnLabels(*pod, spec->mutable_affinity()->mutable_pod_anti_affinity());
  }
  for (corev1::TopologySpreadConstraint& spread : *spec->mutable_topology_spread_constraints()) {
    if (!spread.has_label_selector()) continue;
    TakeOwnLabels(*pod, spread.match_label_keys(), "In", spread.mutable_label_selector());
  }
}

bool EveryContainerLimits(const corev1::PodSpec& spec, const std::string& resource) {
  const auto limits = [&](const corev1::Container& container) {
    return container.resources().limits().contains(resource);
  };
  return std::all_of(spec.containers().begin(), spec.containers().end(), limits) &&
         std::all_of(spec.init_containers().begin(), spec.init_containers().end(), limits);
}

bool HasPodLevelResources(const corev1::PodSpec& spec) {
  return !spec.resources().requests().empty() || !spec.resources().limits().empty();
}

// Completes pod-level resources from the containers, which admission may have changed. This is no
// part of defaulting, because it must not change the pods that are stored.
void CompletePodLevelResources(corev1::PodSpec* spec) {
  if (!HasPodLevelResources(*spec)) return;
  corev1::PodSpec containers;
  *containers.mutable_containers() = spec->containers();
  *containers.mutable_init_containers() = spec->init_containers();
  api::ResourceAmounts requests = api::PodRequests(containers);
  api::ResourceAmounts limits = api::PodLimits(containers);
  auto& pod_requests = *spec->mutable_resources()->mutable_requests();
  auto& pod_limits = *spec->mutable_resources()->mutable_limits();
  for (const char* name : {"cpu", "memory"}) {
    if (!pod_requests.contains(name)) {
      if (!requests.contains(name)) continue;
      pod_requests[name] = requests[name].ToProto();
    }
    if (pod_limits.contains(name) || !EveryContainerLimits(containers, name)) continue;
    const auto request = api::Quantity::FromProto(pod_requests[name]).value_or(api::Quantity());
    pod_limits[name] = std::max(limits[name], request).ToProto();
  }
}

}  // namespace

void PreparePodCreate(const Env& env, corev1::Pod* pod) {
  if (!pod->metadata().annotations().empty() && pod->spec().os().name() != "windows") {
    for (auto* containers : {pod->mutable_spec()->mutable_init_containers(),
                             pod->mutable_spec()->mutable_containers()}) {
      for (corev1::Container& one : *containers) TakeOldProfile(env, *pod, &one);
    }
  }
  SettleLabelKeys(pod);
  CompletePodLevelResources(pod->mutable_spec());
  pod->mutable_status()->set_phase("Pending");
  if (pod->spec().scheduling_gates().empty()) return;
  api::SetCondition("PodScheduled", "False", "SchedulingGated",
                    "Scheduling is blocked due to non-empty scheduling gates", env.now,
                    pod->mutable_status()->mutable_conditions());
}

// Guaranteed: every container limits cpu and memory and requests as much. BestEffort: none requests
// or limits either. Burstable: the rest. What is said for the pod as a whole counts alone.
std::string QosClassOf(const corev1::PodSpec& spec) {
  bool any = false;
  bool guaranteed = true;
  const auto amount_of = [](const api::ResourceList& list, const char* name) {
    const auto found = list.find(name);
    if (found == list.end()) return api::Quantity();
    return api::Quantity::FromProto(found->second).value_or(api::Quantity());
  };
  const auto look = [&](const corev1::ResourceRequirements& resources) {
    for (const char* name : {"cpu", "memory"}) {
      const api::Quantity limit = amount_of(resources.limits(), name);
      const api::Quantity request = amount_of(resources.requests(), name);
      any = any || limit.Sign() > 0 || request.Sign() > 0;
      guaranteed &= limit.Sign() > 0 && request == limit;
    }
  };
  if (HasPodLevelResources(spec)) {
    look(spec.resources());
  } else {
    for (const corev1::Container& container : spec.init_containers()) look(container.resources());
    for (const corev1::Container& container : spec.containers()) look(container.resources());
  }
  if (!any) return "BestEffort";
  return guaranteed ? "Guaranteed" : "Burstable";
}

// What kubelets of other versions do not know, they do not say again.
void PreparePodStatus(const corev1::Pod& old, corev1::Pod* pod) {
  api::KeepIsolationAnnotations(old.metadata(), pod->mutable_metadata());
  api::KeepEgressAnnotation(old.metadata(), pod->mutable_metadata());
  const corev1::PodStatus& before = old.status();
  corev1::PodStatus* status = pod->mutable_status();
  // The control plane writes these two, and a node must not remove them.
  if (!status->has_extended_resource_claim_status() &&
      before.has_extended_resource_claim_status()) {
    *status->mutable_extended_resource_claim_status() = before.extended_resource_claim_status();
  }
  if (status->resource_claim_statuses().empty()) {
    *status->mutable_resource_claim_statuses() = before.resource_claim_statuses();
  }
  if (status->qos_class().empty() && !before.qos_class().empty()) {
    status->set_qos_class(before.qos_class());
  }
  if (status->observed_generation() == 0 && before.has_observed_generation()) {
    status->set_observed_generation(before.observed_generation());
  }
  for (corev1::PodCondition& condition : *status->mutable_conditions()) {
    const auto* known = api::FindCondition(before.conditions(), condition.type());
    if (condition.observed_generation() == 0 && known != nullptr &&
        known->has_observed_generation()) {
      condition.set_observed_generation(known->observed_generation());
    }
  }
}

namespace {

using Containers = google::protobuf::RepeatedPtrField<corev1::Container>;

// Of `now` only what the containers are to take. Where they are not the same ones, all of it, for
// validation to refuse.
void TakeResources(const Containers& now, Containers* old) {
  const bool same = std::equal(
      now.begin(), now.end(), old->begin(), old->end(),
      [](const corev1::Container& a, const corev1::Container& b) { return a.name() == b.name(); });
  if (!same) {
    *old = now;
    return;
  }
  for (int i = 0; i < now.size(); ++i) {
    corev1::Container& container = (*old)[i];
    container.clear_resources();
    if (now[i].has_resources()) *container.mutable_resources() = now[i].resources();
    *container.mutable_resize_policy() = now[i].resize_policy();
  }
}

}  // namespace

bool IsPartOfPod(const std::string& subresource) {
  return subresource == "ephemeralcontainers" || subresource == "resize";
}

void KeepRestOfPod(const std::string& subresource, const corev1::Pod& old, corev1::Pod* now) {
  corev1::Pod whole = old;
  corev1::PodSpec* spec = whole.mutable_spec();
  if (subresource == "resize") {
    TakeResources(now->spec().containers(), spec->mutable_containers());
    TakeResources(now->spec().init_containers(), spec->mutable_init_containers());
  } else {
    *spec->mutable_ephemeral_containers() = now->spec().ephemeral_containers();
  }
  *whole.mutable_metadata()->mutable_managed_fields() = now->metadata().managed_fields();
  now->Swap(&whole);
}

std::vector<api::FieldError> CheckPartOfPod(const std::string& subresource, const corev1::Pod& now,
                                            const corev1::Pod& old) {
  if (subresource != "resize") return api::ValidateEphemeralContainers(now, old);
  std::vector<api::FieldError> errors = api::ValidateResize(now, old);
  const std::string& before = old.status().qos_class();
  if (QosClassOf(now.spec()) != before) {
    errors.push_back({api::FieldError::Kind::kInvalid, "spec", absl::StrCat("\"", before, "\""),
                      "Pod QOS Class may not change as a result of resizing"});
  }
  return errors;
}

}  // namespace skiff::apiserver
