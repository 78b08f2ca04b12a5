#include <algorithm>
#include <limits>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/containers.h"
#include "api/field_lookup.h"
#include "api/same.h"
#include "api/validation/addresses.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr absl::string_view kMayNotChange =
    "pod updates may not change fields other than "
    "`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,"
    "`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

void CheckDeadline(const corev1::PodSpec& now, const corev1::PodSpec& old, const Path& path,
                   ErrorList* errors) {
  if (!old.has_active_deadline_seconds()) return;
  if (!now.has_active_deadline_seconds()) {
    errors->Invalid(path, nullptr, "must not update from a positive integer to nil value");
  } else if (now.active_deadline_seconds() > old.active_deadline_seconds()) {
    errors->Invalid(path, now.active_deadline_seconds(),
                    absl::StrCat("must be less than or equal to previous value"));
  }
}

void CheckAddedTolerations(const corev1::PodSpec& now, const corev1::PodSpec& old, const Path& path,
                           ErrorList* errors) {
  const auto same_but_seconds = [](corev1::Toleration a, corev1::Toleration b) {
    a.clear_toleration_seconds();
    b.clear_toleration_seconds();
    return LooksSame(a, b);
  };
  for (const corev1::Toleration& before : old.tolerations()) {
    const bool kept = std::any_of(
        now.tolerations().begin(), now.tolerations().end(),
        [&](const corev1::Toleration& after) { return same_but_seconds(before, after); });
    if (!kept) {
      errors->Forbidden(path,
                        "existing toleration can not be modified except its "
                        "tolerationSeconds");
      return;
    }
  }
}

// A gate may go, but never come.
void CheckGates(const corev1::PodSpec& now, const corev1::PodSpec& old, const Path& path,
                ErrorList* errors) {
  std::set<std::string> before;
  for (const auto& gate : old.scheduling_gates()) before.insert(gate.name());
  for (int i = 0; i < now.scheduling_gates_size(); ++i) {
    const std::string& gate = now.scheduling_gates(i).name();
    if (before.count(gate) != 0) continue;
    errors->Forbidden(
        path[i] / "name",
        absl::StrCat("only deletion is allowed, but found new scheduling gate '", gate, "'"));
  }
}

template <typename List>
bool StartsWith(const List& list, const List& start) {
  return list.size() >= start.size() &&
         std::equal(start.begin(), start.end(), list.begin(),
                    [](const auto& a, const auto& b) { return LooksSame(a, b); });
}

bool OnlyAddsTo(const corev1::NodeSelectorTerm& old, const corev1::NodeSelectorTerm& now) {
  // What asks for nothing fits no node; with anything more it would fit some.
  if (old.match_expressions().empty() && old.match_fields().empty()) return LooksSame(now, old);
  return StartsWith(now.match_expressions(), old.match_expressions()) &&
         StartsWith(now.match_fields(), old.match_fields());
}

// Nobody has looked for a node yet: the pod may ask for more of it, but not for less.
void CheckGatedTarget(const corev1::PodSpec& now, const corev1::PodSpec& old, const Path& path,
                      ErrorList* errors) {
  for (const auto& [label, value] : old.node_selector()) {
    const auto after = now.node_selector().find(label);
    if (after != now.node_selector().end() && after->second == value) continue;
    errors->Invalid(path / "nodeSelector", now.node_selector(),
                    "only additions to spec.nodeSelector are allowed (no mutations or deletions)");
    break;
  }
  const auto terms_of = [](const corev1::PodSpec& spec) -> const auto& {
    return spec.affinity()
        .node_affinity()
        .required_during_scheduling_ignored_during_execution()
        .node_selector_terms();
  };
  const auto& before = terms_of(old);
  const auto& after = terms_of(now);
  const Path at = path / "affinity" / "nodeAffinity" /
                  "requiredDuringSchedulingIgnoredDuringExecution" / "nodeSelectorTerms";
  if (before.empty()) return;
  if (before.size() != after.size()) {
    errors->Invalid(at, after,
                    "no additions/deletions to non-empty NodeSelectorTerms list are allowed");
    return;
  }
  for (int i = 0; i < before.size(); ++i) {
    if (OnlyAddsTo(before[i], after[i])) continue;
    errors->Invalid(at[i], after[i], "only additions are allowed (no mutations or deletions)");
  }
}

// `now` with everything that may change put back to what it was.
corev1::PodSpec WithoutAllowedChanges(const corev1::PodSpec& now, const corev1::PodSpec& old) {
  corev1::PodSpec spec = now;
  for (int i = 0; i < spec.containers_size(); ++i) {
    spec.mutable_containers(i)->set_image(old.containers(i).image());
  }
  for (int i = 0; i < spec.init_containers_size(); ++i) {
    spec.mutable_init_containers(i)->set_image(old.init_containers(i).image());
  }
  spec.clear_active_deadline_seconds();
  if (old.has_active_deadline_seconds()) {
    spec.set_active_deadline_seconds(old.active_deadline_seconds());
  }
  *spec.mutable_tolerations() = old.tolerations();
  *spec.mutable_scheduling_gates() = old.scheduling_gates();
  if (old.termination_grace_period_seconds() < 0 && now.termination_grace_period_seconds() == 1) {
    spec.set_termination_grace_period_seconds(old.termination_grace_period_seconds());
  }
  if (old.scheduling_gates_size() > 0) {
    *spec.mutable_node_selector() = old.node_selector();
    PutBackNodeAffinity(old, &spec);
  }
  return spec;
}

// The members of the spec that differ: "nodeName, volumes".
std::string ChangedMembers(const corev1::PodSpec& now, const corev1::PodSpec& old) {
  std::vector<std::string> changed;
  const google::protobuf::Descriptor* descriptor = corev1::PodSpec::descriptor();
  for (int i = 0; i < descriptor->field_count(); ++i) {
    const google::protobuf::FieldDescriptor* field = descriptor->field(i);
    const auto clear_others = [&](corev1::PodSpec spec) {
      for (int j = 0; j < descriptor->field_count(); ++j) {
        if (j != i) spec.GetReflection()->ClearField(&spec, descriptor->field(j));
      }
      return spec;
    };
    if (!LooksSame(clear_others(now), clear_others(old))) changed.push_back(field->json_name());
  }
  return absl::StrJoin(changed, ", ");
}

using Containers = google::protobuf::RepeatedPtrField<corev1::Container>;

// The others are checked against those before them, one by one.
bool CheckSameContainers(const Containers& now, const Containers& old, const std::string& list,
                         ErrorList* errors) {
  const Path path = Path("spec") / list;
  if (now.size() != old.size()) {
    errors->Forbidden(path, absl::StrCat(list, " may not be added or removed on resize"));
    return false;
  }
  for (int i = 0; i < now.size(); ++i) {
    if (now[i].name() == old[i].name()) continue;
    errors->Forbidden(path[i] / "name",
                      absl::StrCat(list, " may not be renamed or reordered on resize"));
    return false;
  }
  return true;
}

bool IsAnyRemoved(const ResourceList& now, const ResourceList& old) {
  return std::any_of(old.begin(), old.end(),
                     [&now](const auto& entry) { return !now.contains(entry.first); });
}

void PutBackCpuAndMemory(const ResourceList& old, ResourceList* now) {
  if (old.empty()) return now->clear();
  for (const char* name : {"cpu", "memory"}) {
    now->erase(name);
    if (const auto before = old.find(name); before != old.end()) (*now)[name] = before->second;
  }
}

void CheckResizedContainer(const corev1::Container& now, const corev1::Container& old,
                           const char* what, const Path& path, ErrorList* errors) {
  const Path resources = path / "resources";
  if (IsAnyRemoved(now.resources().requests(), old.resources().requests())) {
    errors->Forbidden(resources / "requests", "resource requests cannot be removed");
  }
  if (IsAnyRemoved(now.resources().limits(), old.resources().limits())) {
    errors->Forbidden(resources / "limits", "resource limits cannot be removed");
  }
  corev1::Container rest = now;
  PutBackCpuAndMemory(old.resources().requests(), rest.mutable_resources()->mutable_requests());
  PutBackCpuAndMemory(old.resources().limits(), rest.mutable_resources()->mutable_limits());
  if (!LooksSame(rest, old)) {
    errors->Forbidden(Path("spec"),
                      absl::StrCat("only cpu and memory resources ", what, "are mutable"));
  }
}

// Whether the pod's node says what its containers take, as those do that can change it.
bool RunsWhereItCanBeResized(const corev1::Pod& pod) {
  for (const corev1::ContainerStatus& status : pod.status().container_statuses()) {
    if (status.state().has_running()) return status.has_resources();
  }
  return true;
}

// Why no resources of the pod can be changed at all; empty if they can.
const char* WhyNotResized(const corev1::Pod& now, const corev1::Pod& old) {
  for (const corev1::Pod* pod : {&now, &old}) {
    const auto& whole = pod->spec().resources();
    if (!whole.requests().empty() || !whole.limits().empty()) {
      return "resize of pods with pod-level resources is forbidden when "
             "InPlacePodLevelResourcesVerticalScalingEnabled feature gate is disabled";
    }
  }
  if (old.metadata().annotations().contains(kMirrorAnnotation)) {
    return "static pods cannot be resized";
  }
  return old.spec().os().name() == "windows" ? "windows pods cannot be resized" : "";
}

// Addresses as a pod or its node has them: one of each family.
template <typename Addresses>
void CheckStatusIps(const Addresses& ips, const Path& path, ErrorList* errors) {
  int six = 0;
  for (int i = 0; i < ips.size(); ++i) {
    errors->InvalidEach(path[i], ips[i].ip(), CheckIpLoosely(ips[i].ip()));
    six += absl::StrContains(ips[i].ip(), ':') ? 1 : 0;
  }
  if (ips.size() > 2 || (ips.size() == 2 && six != 1)) {
    errors->Invalid(path, ips, "may specify no more than one IP for each IP family");
  }
}

using Statuses = google::protobuf::RepeatedPtrField<corev1::ContainerStatus>;

// What has ended stays so, unless the pod says that it runs again. An image that was changed runs
// anew whatever the pod says, which its count of restarts tells.
void CheckEnded(const Statuses& now, const Statuses& old, const Containers* containers,
                const corev1::PodSpec& spec, const Path& path, ErrorList* errors) {
  const auto named = [](const auto& list, const std::string& name) {
    return std::find_if(list.begin(), list.end(),
                        [&name](const auto& one) { return one.name() == name; });
  };
  for (int i = 0; i < old.size(); ++i) {
    if (!old[i].state().has_terminated()) continue;
    const auto after = named(now, old[i].name());
    if (after == now.end() || after->state().has_terminated()) continue;
    if (after->restart_count() > old[i].restart_count()) continue;
    if (containers != nullptr) {
      const auto container = named(*containers, old[i].name());
      if (container != containers->end() &&
          RunsAgain(*container, spec, old[i].state().terminated().exit_code())) {
        continue;
      }
    }
    errors->Forbidden(path[i] / "state", "may not be transitioned to non-terminated state");
  }
}

void CheckClaimStatuses(const corev1::Pod& pod, const Path& path, ErrorList* errors) {
  std::set<std::string> claims;
  std::set<std::string> known;
  for (const auto& claim : pod.spec().resource_claims()) claims.insert(claim.name());
  for (int i = 0; i < pod.status().resource_claim_statuses_size(); ++i) {
    const corev1::PodResourceClaimStatus& claim = pod.status().resource_claim_statuses(i);
    const Path at = path[i] / "name";
    if (!claims.contains(claim.name())) {
      errors->Invalid(at, claim.name(), "must match the name of an entry in `spec.resourceClaims`");
    }
    if (!known.insert(claim.name()).second) errors->Duplicate(at, claim.name());
    if (claim.has_resource_claim_name()) {
      const std::string& name = claim.resource_claim_name();
      errors->InvalidEach(at, name, CheckDns1123Subdomain(name));
    }
  }
}

void CheckStatusUsers(const Statuses& statuses, const Path& path, ErrorList* errors) {
  constexpr absl::string_view kRange = "must be between 0 and 2147483647, inclusive";
  const auto check = [errors, kRange](int64_t id, const Path& at) {
    if (id < 0 || id > std::numeric_limits<int32_t>::max()) errors->Invalid(at, id, kRange);
  };
  for (int i = 0; i < statuses.size(); ++i) {
    const corev1::LinuxContainerUser& user = statuses[i].user().linux();
    const Path at = path[i] / "linux";
    check(user.uid(), at / "uid");
    check(user.gid(), at / "gid");
    for (int j = 0; j < user.supplemental_groups_size(); ++j) {
      check(user.supplemental_groups(j), (at / "supplementalGroups")[j]);
    }
  }
}

void CheckContainerStatuses(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  const Path path("status");
  const corev1::PodSpec& spec = old.spec();
  const struct {
    const char* member;
    const Statuses& now;
    const Statuses& old;
    const Containers* containers;
  } lists[] = {
      {"containerStatuses", now.status().container_statuses(), old.status().container_statuses(),
       &spec.containers()},
      {"initContainerStatuses", now.status().init_container_statuses(),
       old.status().init_container_statuses(), &spec.init_containers()},
      {"ephemeralContainerStatuses", now.status().ephemeral_container_statuses(),
       old.status().ephemeral_container_statuses(), nullptr},
  };
  for (const auto& list : lists) {
    CheckEnded(list.now, list.old, list.containers, spec, path / list.member, errors);
    CheckStatusUsers(list.now, path / list.member, errors);
  }
}

}  // namespace

void PutBackNodeAffinity(const corev1::PodSpec& old, corev1::PodSpec* spec) {
  if (old.affinity().has_node_affinity()) {
    *spec->mutable_affinity()->mutable_node_affinity() = old.affinity().node_affinity();
  } else if (spec->has_affinity()) {
    spec->mutable_affinity()->clear_node_affinity();
  }
  const bool nothing = !old.has_affinity() && spec->affinity().ByteSizeLong() == 0;
  if (nothing) spec->clear_affinity();
}

void CheckPodStatus(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  static constexpr absl::string_view kSystem[] = {"PodScheduled", "Ready", "Initialized"};
  const corev1::PodStatus& status = now.status();
  const Path path("status");
  for (int i = 0; i < status.conditions_size(); ++i) {
    const std::string& type = status.conditions(i).type();
    errors->NotNegative((path / "conditions")[i] / "observedGeneration",
                        status.conditions(i).observed_generation());
    if (std::find(std::begin(kSystem), std::end(kSystem), type) != std::end(kSystem)) continue;
    errors->InvalidEach((path / "conditions")[i] / "Type", type, CheckQualifiedName(type));
  }
  const std::string& candidate = status.nominated_node_name();
  if (!candidate.empty() && candidate != old.status().nominated_node_name()) {
    const Path at = path / "nominatedNodeName";
    errors->InvalidEach(at, candidate, CheckDns1123Subdomain(candidate));
    if (!old.spec().node_name().empty()) {
      errors->Forbidden(at, "may not be set on pods that are already bound to a node");
    }
  }
  errors->NotNegative(path / "observedGeneration", status.observed_generation());
  CheckContainerStatuses(now, old, errors);
  CheckClaimStatuses(now, path / "resourceClaimStatuses", errors);
  CheckStatusIps(status.pod_ips(), path / "podIPs", errors);
  CheckStatusIps(status.host_ips(), path / "hostIPs", errors);
  if (!status.host_ips().empty() && status.host_ips(0).ip() != status.host_ip()) {
    errors->Invalid((path / "hostIPs")[0] / "ip", status.host_ips(0).ip(),
                    "must be equal to `hostIP`");
  }
  errors->Immutable(path / "qosClass", status.qos_class(),
                    status.qos_class() == old.status().qos_class());
}

void CheckPodUpdate(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  const Path path("spec");
  CheckPodAnnotationsUpdate(now, old, errors);
  CheckPodSpec(now.spec(), &now.metadata(), path, errors);
  if (now.spec().containers_size() != old.spec().containers_size()) {
    errors->Forbidden(path / "containers", "pod updates may not add or remove containers");
    return;
  }
  if (now.spec().init_containers_size() != old.spec().init_containers_size()) {
    errors->Forbidden(path / "initContainers", "pod updates may not add or remove containers");
    return;
  }
  CheckDeadline(now.spec(), old.spec(), path / "activeDeadlineSeconds", errors);
  CheckAddedTolerations(now.spec(), old.spec(), path / "tolerations", errors);
  CheckGates(now.spec(), old.spec(), path / "schedulingGates", errors);
  if (old.spec().scheduling_gates_size() > 0) {
    CheckGatedTarget(now.spec(), old.spec(), path, errors);
  }
  if (LooksSame(now.spec(), old.spec())) return;
  const corev1::PodSpec rest = WithoutAllowedChanges(now.spec(), old.spec());
  if (!LooksSame(rest, old.spec())) {
    errors->Forbidden(path,
                      absl::StrCat(kMayNotChange, "\nchanged: ", ChangedMembers(rest, old.spec())));
  }
}

void CheckEphemeralContainers(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  if (old.metadata().annotations().contains(kMirrorAnnotation)) {
    return errors->Forbidden(Path("[]"), "static pods do not support ephemeral containers");
  }
  CheckPodSpec(now.spec(), &now.metadata(), Path("spec"), errors);
  const Path path("spec.ephemeralContainers");
  // A patch may bring them in another order.
  std::map<std::string, const corev1::EphemeralContainer*> after;
  for (const corev1::EphemeralContainer& added : now.spec().ephemeral_containers()) {
    after[added.ephemeral_container_common().name()] = &added;
  }
  for (const corev1::EphemeralContainer& before : old.spec().ephemeral_containers()) {
    const std::string& name = before.ephemeral_container_common().name();
    const auto found = after.find(name);
    if (found == after.end()) {
      errors->Forbidden(
          path, absl::StrCat("existing ephemeral containers \"", name, "\" may not be removed\n"));
    } else if (!LooksSame(before, *found->second)) {
      errors->Forbidden(
          path, absl::StrCat("existing ephemeral containers \"", name, "\" may not be changed\n"));
    }
  }
}

void CheckResize(const corev1::Pod& now, const corev1::Pod& old, ErrorList* errors) {
  const std::string why_not = WhyNotResized(now, old);
  if (!why_not.empty()) return errors->Forbidden(Path("[]"), why_not);
  const Path path("spec");
  CheckPodSpec(now.spec(), &now.metadata(), path, errors);
  if (!RunsWhereItCanBeResized(old)) {
    errors->Forbidden(path, "Pod running on node without support for resize");
  }
  const Containers& inits = now.spec().init_containers();
  if (!CheckSameContainers(now.spec().containers(), old.spec().containers(), "containers",
                           errors) ||
      !CheckSameContainers(inits, old.spec().init_containers(), "initContainers", errors)) {
    return;
  }
  for (int i = 0; i < inits.size(); ++i) {
    const corev1::Container& before = old.spec().init_containers(i);
    const Path at = (path / "initContainers")[i];
    CheckResizedContainer(inits[i], before, "for init or sidecar containers ", at, errors);
    const auto& policies = before.resize_policy();
    const bool restarts = std::any_of(policies.begin(), policies.end(), [](const auto& policy) {
      return policy.restart_policy() == "RestartContainer";
    });
    if (restarts && before.restart_policy() != "Always" && !LooksSame(inits[i], before)) {
      errors->Forbidden(
          at,
          "non-sidecar init containers with a resize policy of RestartContainer cannot be resized");
    }
  }
  for (int i = 0; i < now.spec().containers_size(); ++i) {
    CheckResizedContainer(now.spec().containers(i), old.spec().containers(i), "",
                          (path / "containers")[i], errors);
  }
}

}  // namespace skiff::api
