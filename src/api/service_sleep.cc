#include "api/service_sleep.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/storage.h"

namespace skiff::api {
namespace {

constexpr char kBusyServicesAnnotation[] = "skiff.dev/busy-services";
constexpr char kConfirmedIdleAnnotation[] = "skiff.dev/confirmed-idle";
constexpr uint32_t kLargestMaxHeld = 65536;
constexpr size_t kActivityIdSize = 13;  // 48 random bits.

// In the order of SleepPhase.
constexpr const char* kSleepPhaseNames[] = {"",      "Unsupported", "NoWorkload", "ScaledToZero",
                                            "Awake", "Idle",        "Asleep",     "Waking"};

absl::Status ReadSleepDuration(const metav1::ObjectMeta& service, const char* key,
                               absl::Duration* out) {
  const auto found = service.annotations().find(key);
  if (found == service.annotations().end()) return absl::OkStatus();
  if (absl::ParseDuration(found->second, out) && *out >= absl::Seconds(1) &&
      *out <= absl::Hours(24 * 365)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "the annotation ", key, " must be a duration from 1s to 8760h, such as 30s or 10m"));
}

// Returns nothing unless `object` is a Deployment or a StatefulSet.
std::optional<int32_t> ReplicasOfSleepKind(const google::protobuf::Message& object) {
  if (object.GetDescriptor() == appsv1::Deployment::descriptor()) {
    return static_cast<const appsv1::Deployment&>(object).spec().replicas();
  }
  if (object.GetDescriptor() == appsv1::StatefulSet::descriptor()) {
    return static_cast<const appsv1::StatefulSet&>(object).spec().replicas();
  }
  return std::nullopt;
}

const JsonValue* FindJsonPath(const JsonValue& root, std::initializer_list<const char*> path) {
  const JsonValue* at = &root;
  for (const char* name : path) at = at != nullptr && at->is_object() ? at->Find(name) : nullptr;
  return at;
}

bool SetsZeroReplicas(const JsonValue& request) {
  const auto is_zero = [](const JsonValue* value) {
    return value != nullptr && value->type() == JsonValue::Type::kNumber && value->text() == "0";
  };
  if (request.is_array()) {  // A JSON patch.
    return std::ranges::any_of(request.items(), [&](const JsonValue& step) {
      return step.is_object() && step.TextOf("path") == "/spec/replicas" &&
             step.TextOf("op") != "test" && is_zero(step.Find("value"));
    });
  }
  // A manifest that was exported during the sleep has both, and says nothing new.
  return is_zero(FindJsonPath(request, {"spec", "replicas"})) &&
         FindJsonPath(request, {"metadata", "annotations", kAsleepReplicasAnnotation}) == nullptr;
}

JsonValue EncodeSleepingPod(const corev1::Pod& pod) {
  JsonValue out = JsonValue::Object();
  JsonValue labels = JsonValue::Object();
  const std::map<std::string, std::string> sorted(pod.metadata().labels().begin(),
                                                  pod.metadata().labels().end());
  for (const auto& [key, value] : sorted) labels.Member(key) = JsonValue::String(value);
  out.Member("labels") = std::move(labels);
  JsonValue ports = JsonValue::Object();
  for (const auto* containers : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *containers) {
      for (const corev1::ContainerPort& port : container.ports()) {
        if (port.name().empty()) continue;
        ports.Member(absl::StrCat(port.name(), "/", port.protocol())) =
            JsonValue::Number(port.container_port());
      }
    }
  }
  if (!ports.entries().empty()) out.Member("ports") = std::move(ports);
  return out;
}

corev1::Pod DecodeSleepingPod(const JsonValue& json, const std::string& name_space) {
  corev1::Pod pod;
  pod.mutable_metadata()->set_namespace_(name_space);
  if (const JsonValue* labels = FindJsonPath(json, {"labels"})) {
    for (const auto& [key, value] : labels->entries()) {
      (*pod.mutable_metadata()->mutable_labels())[key] = value.text();
    }
  }
  const JsonValue* ports = FindJsonPath(json, {"ports"});
  if (ports == nullptr) return pod;
  corev1::Container* container = pod.mutable_spec()->add_containers();
  for (const auto& [key, value] : ports->entries()) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(key, '/');
    int32_t number = 0;
    if (!absl::SimpleAtoi(value.text(), &number)) continue;
    corev1::ContainerPort* port = container->add_ports();
    port->set_name(parts.first);
    port->set_protocol(parts.second);
    port->set_container_port(number);
  }
  return pod;
}

}  // namespace

absl::StatusOr<SleepSettings> SleepSettingsOf(const metav1::ObjectMeta& service) {
  SleepSettings out;
  absl::Status status = ReadSleepDuration(service, kIdleAfterAnnotation, &out.idle_after);
  status.Update(ReadSleepDuration(service, kWakeTimeoutAnnotation, &out.wake_timeout));
  if (!status.ok()) return status;
  const auto held = service.annotations().find(kMaxHeldAnnotation);
  if (held != service.annotations().end() && (!absl::SimpleAtoi(held->second, &out.max_held) ||
                                              out.max_held < 1 || out.max_held > kLargestMaxHeld)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the annotation ", kMaxHeldAnnotation, " must be a number from 1 to ", kLargestMaxHeld));
  }
  return out;
}

const char* SleepPhaseName(SleepPhase phase) { return kSleepPhaseNames[static_cast<int>(phase)]; }

SleepPhase SleepPhaseOf(const corev1::Service& service) {
  const auto* condition = FindCondition(service.status().conditions(), kAsleepCondition);
  for (size_t i = 1; condition != nullptr && i < std::size(kSleepPhaseNames); ++i) {
    if (condition->reason() == kSleepPhaseNames[i]) return static_cast<SleepPhase>(i);
  }
  return SleepPhase::kNone;
}

std::string SleepState::Encode() const {
  JsonValue out = JsonValue::Object();
  if (stale_slices_revision != 0) {
    out.Member("staleSlices") = JsonValue::String(absl::StrCat(stale_slices_revision));
  }
  JsonValue list = JsonValue::Array();
  for (const corev1::Pod& pod : pods) list.items().push_back(EncodeSleepingPod(pod));
  out.Member("pods") = std::move(list);
  return out.ToString();
}

SleepState SleepState::Of(const metav1::ObjectMeta& service) {
  SleepState out;
  const auto json = JsonValue::Parse(AnnotationValue(service, kSleepStateAnnotation));
  if (!json.ok() || !json->is_object()) return out;
  if (!absl::SimpleAtoi(json->TextOf("staleSlices"), &out.stale_slices_revision)) {
    out.stale_slices_revision = 0;
  }
  if (const JsonValue* list = json->Find("pods")) {
    for (const JsonValue& pod : list->items()) {
      out.pods.push_back(DecodeSleepingPod(pod, service.namespace_()));
    }
  }
  return out;
}

bool HasAsleepReplicas(const google::protobuf::Message& object) {
  return ReplicasOfSleepKind(object) &&
         MetaOf(object)->annotations().contains(kAsleepReplicasAnnotation);
}

int32_t AsleepReplicasOf(const google::protobuf::Message& object) {
  int32_t replicas = 0;
  return ReplicasOfSleepKind(object) == 0 &&
                 absl::SimpleAtoi(AnnotationValue(*MetaOf(object), kAsleepReplicasAnnotation),
                                  &replicas)
             ? std::max(replicas, 0)
             : 0;
}

void EndSleepIfScaledToZero(const JsonValue& request, google::protobuf::Message* object) {
  if (AsleepReplicasOf(*object) == 0 || !SetsZeroReplicas(request)) return;
  MutableMetaOf(object)->mutable_annotations()->erase(kAsleepReplicasAnnotation);
}

void ApplySleepToPatch(const google::protobuf::Message& old, absl::string_view patch,
                       google::protobuf::Message* object) {
  const int32_t replicas = AsleepReplicasOf(old);
  if (replicas == 0) return;
  // A JSON pointer has the slash of the key escaped.
  const absl::string_view name = absl::StripPrefix(kAsleepReplicasAnnotation, "skiff.dev/");
  if (!HasAsleepReplicas(*object) && !absl::StrContains(patch, name)) {
    (*MutableMetaOf(object)->mutable_annotations())[kAsleepReplicasAnnotation] =
        absl::StrCat(replicas);
  }
  if (const auto json = JsonValue::Parse(patch); json.ok()) EndSleepIfScaledToZero(*json, object);
}

std::string ActivityLeaseName(absl::string_view node) {
  return absl::StrCat(kActivityLeasePrefix, node);
}

std::string ActivityIdOf(const metav1::ObjectMeta& service) {
  return service.uid().substr(0, kActivityIdSize);
}

void ActivityReport::WriteTo(metav1::ObjectMeta* lease) const {
  auto& annotations = *lease->mutable_annotations();
  annotations[kBusyServicesAnnotation] = absl::StrJoin(busy, ",");
  annotations[kConfirmedIdleAnnotation] = absl::StrJoin(confirmed, ",", absl::PairFormatter("@"));
}

ActivityReport ActivityReport::Of(const metav1::ObjectMeta& lease) {
  ActivityReport out;
  out.busy =
      absl::StrSplit(AnnotationValue(lease, kBusyServicesAnnotation), ',', absl::SkipEmpty());
  const std::string confirmed = AnnotationValue(lease, kConfirmedIdleAnnotation);
  for (const absl::string_view entry : absl::StrSplit(confirmed, ',', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(entry, '@');
    uint64_t revision = 0;
    if (absl::SimpleAtoi(parts.second, &revision)) out.confirmed[parts.first] = revision;
  }
  return out;
}

}  // namespace skiff::api
