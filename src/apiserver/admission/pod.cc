// Admission of pods: RuntimeClass, Priority, DefaultTolerationSeconds, PodTopologyLabels and
// NodeDeclaredFeatures.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/same.h"
#include "apiserver/admission/admission.h"
#include "apiserver/admission/declared_features.h"
#include "base/status.h"
#include "client/node_features.h"
#include "k8s.io/api/scheduling/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;

constexpr int64_t kDefaultTolerationSeconds = 300;
constexpr char kOtherOverhead[] =
    "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead";

// The pod that is being created; null for every other write: most plugins complete new pods only.
corev1::Pod* NewPod(const AdmissionRequest& request, Message* object) {
  if (request.operation != AdmissionRequest::Operation::kCreate ||
      object->GetDescriptor() != corev1::Pod::descriptor()) {
    return nullptr;
  }
  return static_cast<corev1::Pod*>(object);
}

absl::Status Refuse(const AdmissionRequest& request, absl::string_view why) {
  return api::Forbidden(*request.resource, request.name, why);
}

template <typename Map>
bool SameAmounts(const Map& a, const Map& b) {
  if (a.size() != b.size()) return false;
  for (const auto& [name, amount] : a) {
    const auto other = b.find(name);
    if (other == b.end() || other->second.SerializeAsString() != amount.SerializeAsString()) {
      return false;
    }
  }
  return true;
}

absl::Status ApplyOverhead(const AdmissionRequest& request,
                           const nodev1::RuntimeClass& runtime_class, corev1::PodSpec* spec) {
  if (!runtime_class.has_overhead()) return absl::OkStatus();
  const auto& fixed = runtime_class.overhead().pod_fixed();
  if (!spec->overhead().empty() && !SameAmounts(spec->overhead(), fixed)) {
    return Refuse(request, kOtherOverhead);
  }
  *spec->mutable_overhead() = fixed;
  return absl::OkStatus();
}

absl::Status ApplyScheduling(const AdmissionRequest& request,
                             const nodev1::RuntimeClass& runtime_class, corev1::PodSpec* spec) {
  for (const auto& [key, value] : runtime_class.scheduling().node_selector()) {
    const auto [at, added] = spec->mutable_node_selector()->insert({key, value});
    if (!added && at->second != value) {
      return Refuse(request, absl::StrCat("conflict: runtimeClass.scheduling."
                                          "nodeSelector[",
                                          key, "] = ", value, "; pod.spec.nodeSelector[", key,
                                          "] = ", at->second));
    }
  }
  for (const auto& toleration : runtime_class.scheduling().tolerations()) {
    const auto& known = spec->tolerations();
    const bool has = std::any_of(known.begin(), known.end(), [&toleration](const auto& one) {
      return api::LooksSame(one, toleration);
    });
    if (!has) *spec->add_tolerations() = toleration;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AdmitRuntimeClass(const AdmissionRequest& request, Message* object) {
  corev1::Pod* pod = NewPod(request, object);
  if (pod == nullptr || !pod->spec().has_runtime_class_name()) return absl::OkStatus();
  corev1::PodSpec* spec = pod->mutable_spec();
  const api::ObjectPtr found =
      request.find(api::ResourceOf<nodev1::RuntimeClass>(), "", spec->runtime_class_name());
  if (found == nullptr) {
    return Refuse(request, absl::StrCat("pod rejected: RuntimeClass \"", spec->runtime_class_name(),
                                        "\" not found"));
  }
  const auto& runtime_class = found->As<nodev1::RuntimeClass>();
  SKIFF_RETURN_IF_ERROR(ApplyOverhead(request, runtime_class, spec));
  return ApplyScheduling(request, runtime_class, spec);
}

absl::Status CheckOverhead(const AdmissionRequest& request, const Message* object) {
  if (request.operation != AdmissionRequest::Operation::kCreate || object == nullptr ||
      object->GetDescriptor() != corev1::Pod::descriptor()) {
    return absl::OkStatus();
  }
  const corev1::PodSpec& spec = static_cast<const corev1::Pod*>(object)->spec();
  if (spec.overhead().empty()) return absl::OkStatus();
  const api::ObjectPtr found =
      spec.runtime_class_name().empty()
          ? nullptr
          : request.find(api::ResourceOf<nodev1::RuntimeClass>(), "", spec.runtime_class_name());
  if (found == nullptr || !found->As<nodev1::RuntimeClass>().has_overhead()) {
    return Refuse(request,
                  "pod rejected: Pod Overhead set without corresponding RuntimeClass defined "
                  "Overhead");
  }
  if (SameAmounts(spec.overhead(), found->As<nodev1::RuntimeClass>().overhead().pod_fixed())) {
    return absl::OkStatus();
  }
  return Refuse(request, kOtherOverhead);
}

namespace {

// The class of pods that name none, the lowest where several say so; null if there is none.
api::ObjectPtr DefaultPriorityClass(const AdmissionRequest& request) {
  api::ObjectPtr found;
  request.list(api::ResourceOf<schedulingv1::PriorityClass>(), "", [&](const api::ObjectPtr& one) {
    const auto& priority = one->As<schedulingv1::PriorityClass>();
    if (priority.global_default() &&
        (found == nullptr || priority.value() < found->As<schedulingv1::PriorityClass>().value())) {
      found = one;
    }
  });
  return found;
}

// Whoever replaces a pod by what it was made from does not take its priority away.
void KeepPriority(const AdmissionRequest& request, Message* object) {
  if (request.operation != AdmissionRequest::Operation::kUpdate ||
      object->GetDescriptor() != corev1::Pod::descriptor()) {
    return;
  }
  const corev1::PodSpec& old = static_cast<const corev1::Pod*>(request.old)->spec();
  corev1::PodSpec* spec = static_cast<corev1::Pod*>(object)->mutable_spec();
  if (!spec->has_priority() && old.has_priority()) spec->set_priority(old.priority());
  if (!spec->has_preemption_policy() && old.has_preemption_policy()) {
    spec->set_preemption_policy(old.preemption_policy());
  }
}

}  // namespace

absl::Status AdmitPriority(const AdmissionRequest& request, Message* object) {
  corev1::Pod* pod = NewPod(request, object);
  if (pod == nullptr) {
    KeepPriority(request, object);
    return absl::OkStatus();
  }
  corev1::PodSpec* spec = pod->mutable_spec();
  const std::string& name = spec->priority_class_name();
  const api::ObjectPtr found =
      name.empty() ? DefaultPriorityClass(request)
                   : request.find(api::ResourceOf<schedulingv1::PriorityClass>(), "", name);
  if (found == nullptr && !name.empty()) {
    return Refuse(request, absl::StrCat("no PriorityClass with name ", name, " was found"));
  }
  int32_t priority = 0;
  std::string preemption = "PreemptLowerPriority";
  if (found != nullptr) {
    const auto& priority_class = found->As<schedulingv1::PriorityClass>();
    spec->set_priority_class_name(priority_class.metadata().name());
    priority = priority_class.value();
    if (priority_class.has_preemption_policy()) preemption = priority_class.preemption_policy();
  }
  if (spec->has_priority() && spec->priority() != priority) {
    return Refuse(request,
                  absl::StrCat("the integer value of priority (", spec->priority(),
                               ") must not be provided in pod spec; priority admission controller "
                               "computed ",
                               priority, " from the given PriorityClass name"));
  }
  spec->set_priority(priority);
  if (spec->has_preemption_policy() && spec->preemption_policy() != preemption) {
    return Refuse(request,
                  absl::StrCat("the string value of PreemptionPolicy (", spec->preemption_policy(),
                               ") must not be provided in pod spec; priority admission controller "
                               "computed ",
                               preemption, " from the given PriorityClass name"));
  }
  spec->set_preemption_policy(preemption);
  return absl::OkStatus();
}

absl::Status CheckDefaultPriority(const AdmissionRequest& request, const Message* object) {
  if (request.operation == AdmissionRequest::Operation::kDelete ||
      object->GetDescriptor() != schedulingv1::PriorityClass::descriptor() ||
      !static_cast<const schedulingv1::PriorityClass&>(*object).global_default()) {
    return absl::OkStatus();
  }
  const api::ObjectPtr found = DefaultPriorityClass(request);
  if (found == nullptr || found->meta().name() == request.name) return absl::OkStatus();
  return Refuse(request, absl::StrCat("PriorityClass ", found->meta().name(),
                                      " is already marked as default. Only one default can exist"));
}

// Of updates as well: a configuration that is applied again says nothing of those that were added.
absl::Status AdmitTolerations(const AdmissionRequest& request, Message* object) {
  if (object->GetDescriptor() != corev1::Pod::descriptor() || !request.subresource.empty()) {
    return absl::OkStatus();
  }
  auto* pod = static_cast<corev1::Pod*>(object);
  for (const char* key : {"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"}) {
    bool present = false;
    for (const corev1::Toleration& toleration : pod->spec().tolerations()) {
      const bool key_fits = toleration.key() == key || toleration.key().empty();
      const bool effect_fits = toleration.effect() == "NoExecute" || toleration.effect().empty();
      present = present || (key_fits && effect_fits);
    }
    if (present) continue;
    corev1::Toleration* added = pod->mutable_spec()->add_tolerations();
    added->set_key(key);
    added->set_operator_("Exists");
    added->set_effect("NoExecute");
    added->set_toleration_seconds(kDefaultTolerationSeconds);
  }
  return absl::OkStatus();
}

// A pod knows where it runs: the zone and the region of its node become its own labels, through the
// binding where a scheduler makes one.
absl::Status AdmitTopologyLabels(const AdmissionRequest& request, Message* object) {
  if (object == nullptr) return absl::OkStatus();
  std::string node;
  if (request.subresource == "binding" &&
      object->GetDescriptor() == corev1::Binding::descriptor()) {
    node = static_cast<corev1::Binding*>(object)->target().name();
  } else if (const corev1::Pod* pod = NewPod(request, object);
             pod != nullptr && request.subresource.empty()) {
    node = pod->spec().node_name();
  }
  if (node.empty()) return absl::OkStatus();
  const api::ObjectPtr found = request.find(api::ResourceOf<corev1::Node>(), "", node);
  if (found == nullptr) return absl::OkStatus();
  for (const char* label : {"topology.kubernetes.io/zone", "topology.kubernetes.io/region"}) {
    const auto at = found->meta().labels().find(label);
    if (at == found->meta().labels().end()) continue;
    (*api::MutableMetaOf(object)->mutable_labels())[label] = at->second;
  }
  return absl::OkStatus();
}

absl::Status CheckDeclaredFeatures(const AdmissionRequest& request, const Message* object) {
  if (request.operation != AdmissionRequest::Operation::kCreate) return absl::OkStatus();
  const auto check = [&request](const corev1::Pod& pod, const std::string& name) {
    if (name.empty()) return absl::OkStatus();
    client::NodeFeatureSet unmet = client::FeaturesNeededBy(pod, request.find);
    const api::ObjectPtr node =
        unmet.none() ? nullptr : request.find(api::ResourceOf<corev1::Node>(), "", name);
    if (node == nullptr) return absl::OkStatus();
    unmet &= client::FeaturesLackedBy(node->As<corev1::Node>());
    if (unmet.none()) return absl::OkStatus();
    return Refuse(request, client::DescribeLackedFeatures(name, unmet));
  };
  if (object->GetDescriptor() == corev1::Pod::descriptor()) {
    const auto& pod = static_cast<const corev1::Pod&>(*object);
    return check(pod, pod.spec().node_name());
  }
  if (object->GetDescriptor() != corev1::Binding::descriptor()) return absl::OkStatus();
  const api::ObjectPtr pod =
      request.find(api::ResourceOf<corev1::Pod>(), request.name_space, request.name);
  if (pod == nullptr) return absl::OkStatus();
  return check(pod->As<corev1::Pod>(),
               static_cast<const corev1::Binding&>(*object).target().name());
}

}  // namespace skiff::apiserver
