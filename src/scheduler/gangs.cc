#include "scheduler/gangs.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/custom_kind.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::scheduler {
namespace {

using GroupDefinition = apiextensionsv1::CustomResourceDefinition;

// The keys of the coscheduling plugin and of Volcano. Each may be a label or an annotation.
constexpr absl::string_view kGroupNameKeys[] = {
    "scheduling.x-k8s.io/pod-group", "pod-group.scheduling.sigs.k8s.io/name",
    "pod-group.scheduling.sigs.k8s.io", "scheduling.k8s.io/group-name",
    "scheduling.volcano.sh/group-name"};
constexpr absl::string_view kGroupSizeKeys[] = {"pod-group.scheduling.sigs.k8s.io/min-available",
                                                "scheduling.volcano.sh/group-min-member"};
constexpr const char* kPodGroupDefinitions[] = {"podgroups.scheduling.x-k8s.io",
                                                "podgroups.scheduling.volcano.sh",
                                                "podgroups.scheduling.sigs.k8s.io"};

// Returns the first of `keys` that the pod has, with its value; both are empty if it has none.
std::pair<absl::string_view, absl::string_view> FindGangKey(
    const metav1::ObjectMeta& pod, absl::Span<const absl::string_view> keys) {
  for (const absl::string_view key : keys) {
    for (const auto* entries : {&pod.labels(), &pod.annotations()}) {
      for (const auto& entry : *entries) {
        if (entry.first == key) return {key, entry.second};
      }
    }
  }
  return {};
}

const metav1::OwnerReference& ControllerOfMember(const metav1::ObjectMeta& pod) {
  for (const metav1::OwnerReference& owner : pod.owner_references()) {
    if (owner.controller()) return owner;
  }
  return metav1::OwnerReference::default_instance();
}

absl::StatusOr<size_t> ParseGangSize(absl::string_view source, absl::string_view text) {
  int32_t size = 0;
  if (absl::SimpleAtoi(text, &size) && size > 0) return static_cast<size_t>(size);
  return absl::InvalidArgumentError(
      absl::StrCat(source, " is \"", text, "\", which is not a positive integer"));
}

// Returns null until the definition is established.
const api::ResourceInfo* PodGroupKind(const GroupDefinition& definition) {
  const auto* established = api::FindCondition(definition.status().conditions(), "Established");
  if (established == nullptr || established->status() != "True") return nullptr;
  const auto& names = definition.status().accepted_names();
  for (const auto& version : definition.spec().versions()) {
    if (!version.served()) continue;
    return &api::CustomKind({definition.spec().group(), version.name(), names.plural(),
                             names.kind(), definition.spec().scope() == "Namespaced"});
  }
  return nullptr;
}

std::string MinMemberOf(const api::Object& group) {
  const std::string* json = api::FindMember(group.message(), "spec");
  if (json == nullptr) return "";
  const absl::StatusOr<api::JsonValue> spec = api::JsonValue::Parse(*json);
  return spec.ok() && spec->is_object() ? spec->TextOf("minMember") : "";
}

}  // namespace

std::string GangOf(const metav1::ObjectMeta& pod) {
  const absl::string_view name = FindGangKey(pod, kGroupNameKeys).second;
  if (!name.empty()) return absl::StrCat(pod.namespace_(), "/", name);
  if (FindGangKey(pod, kGroupSizeKeys).first.empty()) return "";
  const metav1::OwnerReference& owner = ControllerOfMember(pod);
  if (owner.name().empty()) return absl::StrCat(pod.namespace_(), "/Pod/", pod.name());
  return absl::StrCat(pod.namespace_(), "/", owner.kind(), "/", owner.name());
}

void Gangs::Update(PodState* pod, GangRole role) {
  if (pod->gang_role != GangRole::kNone) {
    const auto entry = gangs_.find(pod->gang);
    Gang& gang = entry->second;
    if (pod->gang_role == GangRole::kPlaced) --gang.placed;
    gang.pending.erase(pod->position());
    if (gang.placed == 0 && gang.pending.empty()) gangs_.erase(entry);
  }
  pod->gang = role == GangRole::kNone ? "" : GangOf(pod->object->meta());
  pod->gang_role = pod->gang.empty() ? GangRole::kNone : role;
  if (pod->gang_role == GangRole::kPlaced) ++gangs_[pod->gang].placed;
  if (pod->gang_role == GangRole::kPending) gangs_[pod->gang].pending.emplace(pod->position(), pod);
}

void Gangs::SetSucceeded(const metav1::ObjectMeta& pod, bool succeeded) {
  if (const auto known = succeeded_pods_.extract(pod.uid())) {
    if (--succeeded_[known.mapped()] == 0) succeeded_.erase(known.mapped());
  }
  if (!succeeded) return;
  const Run run = {GangOf(pod), ControllerOfMember(pod).uid()};
  if (run.first.empty() || run.second.empty()) return;
  succeeded_pods_[pod.uid()] = run;
  ++succeeded_[run];
}

const Gangs::Gang* Gangs::Find(const std::string& gang) const {
  const auto entry = gangs_.find(gang);
  return entry == gangs_.end() ? nullptr : &entry->second;
}

size_t Gangs::CountSatisfied(const PodState& pod) const {
  const auto succeeded = succeeded_.find({pod.gang, ControllerOfMember(pod.object->meta()).uid()});
  return gangs_.at(pod.gang).placed + (succeeded == succeeded_.end() ? 0 : succeeded->second);
}

GangSizes::GangSizes(client::Client* client, Executor* loop, std::function<void()> changed)
    : client_(client), loop_(loop), changed_(std::move(changed)) {}

bool GangSizes::Settled() const {
  return (definitions_ == nullptr || definitions_->current()) &&
         std::all_of(groups_.begin(), groups_.end(),
                     [](const auto& entry) { return entry.second->current(); });
}

void GangSizes::FollowDefinitions() {
  for (const std::string name : kPodGroupDefinitions) {
    const api::ObjectPtr definition = definitions_->Get("/" + name);
    const api::ResourceInfo* kind =
        definition == nullptr ? nullptr : PodGroupKind(definition->As<GroupDefinition>());
    const auto known = groups_.find(name);
    if (kind == (known == groups_.end() ? nullptr : &known->second->resource())) continue;
    groups_.erase(name);
    if (kind == nullptr) continue;
    auto& groups = groups_[name] = std::make_unique<client::Informer>(client_, loop_, *kind);
    groups->AddHandler([this](const auto&, const auto&) { changed_(); });
    groups->Start();
  }
  changed_();
}

absl::StatusOr<size_t> GangSizes::SizeOf(const metav1::ObjectMeta& pod, const std::string& gang) {
  if (const auto [key, value] = FindGangKey(pod, kGroupSizeKeys); !key.empty()) {
    return ParseGangSize(key, value);
  }
  if (definitions_ == nullptr) {
    definitions_ =
        std::make_unique<client::Informer>(client_, loop_, api::ResourceOf<GroupDefinition>());
    definitions_->AddHandler([this](const auto&, const auto&) { FollowDefinitions(); });
    definitions_->Start();
  }
  if (!Settled()) return absl::UnavailableError("the PodGroups have not been read yet");
  for (const auto& [name, groups] : groups_) {
    const api::ObjectPtr group = groups->Get(gang);
    if (group == nullptr) continue;
    const std::string size = MinMemberOf(*group);
    // The field is optional in both projects, and its zero value imposes nothing.
    if (size.empty() || size == "0") return 1;
    return ParseGangSize("spec.minMember of its PodGroup", size);
  }
  const std::string remedy = absl::StrCat("give the pods the label ", kGroupSizeKeys[0]);
  if (groups_.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("it has no size; install the PodGroup CRD or ", remedy));
  }
  return absl::NotFoundError(absl::StrCat("its PodGroup does not exist; create it or ", remedy));
}

}  // namespace skiff::scheduler
