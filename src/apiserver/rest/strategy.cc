#include "apiserver/rest/strategy.h"

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "api/defaulting.h"
#include "api/managed_fields.h"
#include "api/same.h"
#include "api/schema.h"
#include "api/time.h"
#include "api/validation/pod_certificates.h"
#include "api/validation/validation.h"
#include "apiserver/admission/policy.h"
#include "apiserver/admission/webhook.h"
#include "apiserver/custom/definition_check.h"
#include "apiserver/custom/value_check.h"
#include "base/status.h"
#include "client/job_queue.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "k8s.io/api/events/v1/generated.pb.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "k8s.io/api/policy/v1/generated.pb.h"
#include "k8s.io/api/resource/v1/generated.pb.h"
#include "k8s.io/api/scheduling/v1/generated.pb.h"
#include "k8s.io/api/storage/v1/generated.pb.h"
#include "k8s.io/api/storagemigration/v1/generated.pb.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

const FieldDescriptor* Part(const Message& message, const char* name) {
  const auto& members = api::PlanOf(message.GetDescriptor()).members;
  const auto found = members.find(name);
  return found == members.end() ? nullptr : found->second.back()->field;
}

bool SamePart(const Message& a, const Message& b, const FieldDescriptor* part) {
  return api::LooksSame(a.GetReflection()->GetMessage(a, part),
                        b.GetReflection()->GetMessage(b, part));
}

void CopyPart(const Message& from, const FieldDescriptor* part, Message* to) {
  if (from.GetReflection()->HasField(from, part)) {
    // CopyFrom would first search all of the target for the source, by reflection.
    Message* target = to->GetReflection()->MutableMessage(to, part);
    target->Clear();
    target->MergeFrom(from.GetReflection()->GetMessage(from, part));
  } else {
    to->GetReflection()->ClearField(to, part);
  }
}

}  // namespace

bool HasStatusPath(const Message& message) {
  for (const auto& sub : api::ResourceOfDescriptor(message.GetDescriptor()).subresources) {
    if (sub.name == "status") return Part(message, "status") != nullptr;
  }
  return false;
}

namespace {

// The kinds with a metadata.generation, and the part whose changes it counts: "" all but the
// metadata, null none.
struct Counted {
  const google::protobuf::Descriptor* kind;
  const char* part;
  bool from_creation = true;  // Else its first change is the first.
};

const Counted* FindCounted(const Message& message) {
  static const Counted kCounted[] = {
      {corev1::Pod::descriptor(), "spec"},
      {corev1::PodTemplate::descriptor(), "template"},
      {corev1::ReplicationController::descriptor(), "spec"},
      {admissionregistrationv1::MutatingAdmissionPolicy::descriptor(), "spec"},
      {admissionregistrationv1::MutatingAdmissionPolicyBinding::descriptor(), "spec"},
      {admissionregistrationv1::MutatingWebhookConfiguration::descriptor(), "webhooks"},
      {admissionregistrationv1::ValidatingAdmissionPolicy::descriptor(), "spec"},
      {admissionregistrationv1::ValidatingAdmissionPolicyBinding::descriptor(), "spec"},
      {admissionregistrationv1::ValidatingWebhookConfiguration::descriptor(), "webhooks"},
      {apiextensionsv1::CustomResourceDefinition::descriptor(), "spec"},
      {appsv1::DaemonSet::descriptor(), "spec"},
      {appsv1::Deployment::descriptor(), "spec"},
      {appsv1::ReplicaSet::descriptor(), "spec"},
      {appsv1::StatefulSet::descriptor(), "spec"},
      {autoscalingv2::HorizontalPodAutoscaler::descriptor(), "spec"},
      {batchv1::CronJob::descriptor(), "spec"},
      {batchv1::Job::descriptor(), "spec"},
      {discoveryv1::EndpointSlice::descriptor(), ""},
      {flowcontrolv1::FlowSchema::descriptor(), "spec"},
      {flowcontrolv1::PriorityLevelConfiguration::descriptor(), "spec"},
      {networkingv1::Ingress::descriptor(), "spec"},
      {networkingv1::IngressClass::descriptor(), "spec"},
      {networkingv1::NetworkPolicy::descriptor(), "spec"},
      {policyv1::PodDisruptionBudget::descriptor(), "spec"},
      {resourcev1::DeviceClass::descriptor(), "spec"},
      {resourcev1::DeviceTaintRule::descriptor(), "spec"},
      {resourcev1::ResourceSlice::descriptor(), "spec"},
      {schedulingv1::PriorityClass::descriptor(), nullptr},
      {storagev1::CSIDriver::descriptor(), "spec", false},
  };
  for (const Counted& counted : kCounted) {
    if (counted.kind == message.GetDescriptor()) return &counted;
  }
  return nullptr;
}

// What a kind does with its own fields before defaults are set on a create (`old` is null), or
// after them on an update; and on a write of the status.
struct Preparation {
  const google::protobuf::Descriptor* kind;
  void (*write)(const Env& env, const Message* old, Message* now);
  void (*status)(const Env& env, const Message& old, Message* now) = nullptr;
};

template <typename T, void (*kWrite)(const Env&, const T*, T*)>
Preparation MakePreparation() {
  return {T::descriptor(), [](const Env& env, const Message* old, Message* now) {
            kWrite(env, static_cast<const T*>(old), static_cast<T*>(now));
          }};
}

template <typename T, void (*kWrite)(const Env&, const T*, T*),
          void (*kStatus)(const Env&, const T&, T*)>
Preparation MakePreparation() {
  Preparation preparation = MakePreparation<T, kWrite>();
  preparation.status = [](const Env& env, const Message& old, Message* now) {
    kStatus(env, static_cast<const T&>(old), static_cast<T*>(now));
  };
  return preparation;
}

// The secrets of an account are in its namespace: nothing but their names is of use.
void PrepareServiceAccount(const Env&, const corev1::ServiceAccount*, corev1::ServiceAccount* now) {
  for (corev1::ObjectReference& secret : *now->mutable_secrets()) {
    std::string name = std::move(*secret.mutable_name());
    secret.Clear();
    secret.set_name(std::move(name));
  }
}

// For a kind that prepares only its status.
template <typename T>
void PrepareNothing(const Env&, const T*, T*) {}

// Of kubelets that took their configuration from the API.
void PrepareNode(const Env&, const corev1::Node*, corev1::Node* now) {
  now->mutable_spec()->clear_config_source();
  now->mutable_status()->clear_config();
}

void PrepareNodeStatus(const Env&, const corev1::Node&, corev1::Node* now) {
  now->mutable_status()->clear_config();
}

const Preparation* FindPreparation(const Message& message) {
  static const Preparation kPreparations[] = {
      MakePreparation<admissionregistrationv1::ValidatingAdmissionPolicy, PrepareAdmissionPolicy>(),
      MakePreparation<apiextensionsv1::CustomResourceDefinition, PrepareCustomDefinition>(),
      MakePreparation<apiregistrationv1::APIService, PrepareApiService>(),
      MakePreparation<appsv1::DaemonSet, PrepareDaemonSet, PrepareDaemonSetStatus>(),
      MakePreparation<batchv1::Job, PrepareJob>(),
      MakePreparation<certificatesv1::CertificateSigningRequest, PrepareCertificateRequest,
                      PrepareCertificateRequestStatus>(),
      MakePreparation<corev1::Node, PrepareNode, PrepareNodeStatus>(),
      MakePreparation<corev1::PersistentVolume, PreparePersistentVolume,
                      PreparePersistentVolumeStatus>(),
      MakePreparation<corev1::PersistentVolumeClaim, PrepareVolumeClaim>(),
      MakePreparation<corev1::Secret, PrepareSecret>(),
      MakePreparation<corev1::ServiceAccount, PrepareServiceAccount>(),
      MakePreparation<discoveryv1::EndpointSlice, PrepareEndpointSlice>(),
      MakePreparation<resourcev1::DeviceTaintRule, PrepareDeviceTaintRule>(),
      MakePreparation<resourcev1::ResourceClaim, PrepareNothing<resourcev1::ResourceClaim>,
                      PrepareResourceClaimStatus>(),
      MakePreparation<resourcev1::ResourceSlice, PrepareResourceSlice>(),
  };
  const auto* kind = message.GetDescriptor();
  for (const Preparation& preparation : kPreparations) {
    if (preparation.kind == kind) return &preparation;
  }
  return nullptr;
}

bool CountsChange(const Message& old, const Message& now) {
  const Counted* counted = FindCounted(now);
  if (counted == nullptr || counted->part == nullptr) return false;
  const metav1::ObjectMeta& before = *api::MetaOf(old);
  const metav1::ObjectMeta& after = *api::MetaOf(now);
  const FieldDescriptor* const unseen[] = {Part(now, "metadata")};
  if (counted->part[0] == '\0') {
    return !api::SameEntries(before.labels(), after.labels()) || !api::LooksSame(old, now, unseen);
  }
  // A list is all that there is to its kind.
  if (Part(now, counted->part)->is_repeated()) return !api::LooksSame(old, now, unseen);
  // Replica sets take them over.
  if (now.GetDescriptor() == appsv1::Deployment::descriptor() &&
      !api::SameEntries(before.annotations(), after.annotations())) {
    return true;
  }
  return !SamePart(old, now, Part(now, counted->part));
}

// What comes by events.k8s.io is held to more than what comes as a core event.
bool IsTimedEvent(const Env& env) { return env.written_as == &api::ResourceOf<eventsv1::Event>(); }

// Validation uses the field's name in events.k8s.io, which differs in a core Event.
void UseCoreEventNames(const Env& env, std::vector<api::FieldError>* errors) {
  for (api::FieldError& error : *errors) {
    if (error.field == "reportingController" && !IsTimedEvent(env))
      error.field = "reportingComponent";
  }
}

// Older releases stored webhook URLs with malformed escapes. An update may keep such a URL, which
// the error's detail quotes.
void AllowStoredUrls(const Message& old, std::vector<api::FieldError>* errors) {
  const auto is_escape = [](const api::FieldError& error) {
    return absl::StrContains(error.detail, "invalid URL escape");
  };
  if (std::none_of(errors->begin(), errors->end(), is_escape)) return;
  std::vector<api::FieldError> stored = CheckWebhooks(old);
  AppendErrors(CheckDefinition(old, &old), &stored);
  for (const api::FieldError& known : stored) {
    if (!is_escape(known)) continue;
    std::erase_if(*errors, [&](const auto& error) { return error.detail == known.detail; });
  }
}

// A Job without labels gets those generated for its template. Kubernetes copies them after
// validation, so it reports a mistake in them only for the template.
void DropGeneratedLabelErrors(const Message& object, std::vector<api::FieldError>* errors) {
  constexpr size_t kGeneratedLabels = 4;
  if (object.GetDescriptor() != batchv1::Job::descriptor()) return;
  const auto& job = static_cast<const batchv1::Job&>(object);
  const auto& labels = job.metadata().labels();
  if (job.spec().manual_selector() || labels.size() != kGeneratedLabels ||
      !api::SameEntries(labels, job.spec().template_().metadata().labels())) {
    return;
  }
  std::erase_if(*errors, [](const auto& error) { return error.field == "metadata.labels"; });
}

}  // namespace

bool SameContent(const Message& a, const Message& b) {
  static const FieldDescriptor* const kUnseen[] = {
      metav1::ObjectMeta::descriptor()->FindFieldByName("resource_version"),
      metav1::ObjectMeta::descriptor()->FindFieldByName("managed_fields"),
  };
  // Who wrote last is nothing new where it wrote nothing.
  return api::SameButTimes(api::MetaOf(a)->managed_fields(), api::MetaOf(b)->managed_fields()) &&
         api::LooksSame(a, b, kUnseen);
}

void Complete(const Env& env, Message* object) {
  if (env.custom == nullptr) {
    api::SetDefaults(object);
    if (object->GetDescriptor() == appsv1::DaemonSet::descriptor()) {
      CompleteDaemonSet(static_cast<appsv1::DaemonSet*>(object));
    }
    return;
  }
  env.custom->Complete(object, nullptr, env.owners_settled ? StrayNulls::kStay : StrayNulls::kGo);
}

std::vector<api::FieldError> CheckNew(const Env& env, const Message& object) {
  std::vector<api::FieldError> errors = api::ValidateCreate(object);
  DropGeneratedLabelErrors(object, &errors);
  UseCoreEventNames(env, &errors);
  if (IsTimedEvent(env)) {
    AppendErrors(api::ValidateTimedEvent(static_cast<const corev1::Event&>(object), nullptr),
                 &errors);
  }
  if (env.custom != nullptr) {
    AppendErrors(env.custom->Check(object, nullptr, false, nullptr), &errors);
  }
  AppendErrors(CheckDefinition(object, nullptr), &errors);
  AppendErrors(CheckAdmissionPolicy(object), &errors);
  AppendErrors(CheckWebhooks(object), &errors);
  AppendErrors(CheckDeviceSelectors(object), &errors);
  AppendErrors(client::CheckQueueFields(object), &errors);
  return errors;
}

std::vector<api::FieldError> CheckChanged(const Env& env, const Message& now, const Message& old,
                                          const std::string& subresource) {
  if (IsPartOfPod(subresource)) {
    return CheckPartOfPod(subresource, static_cast<const corev1::Pod&>(now),
                          static_cast<const corev1::Pod&>(old));
  }
  std::vector<api::FieldError> errors = api::ValidateUpdate(now, old);
  UseCoreEventNames(env, &errors);
  if (IsTimedEvent(env)) {
    AppendErrors(api::ValidateTimedEvent(static_cast<const corev1::Event&>(now),
                                         &static_cast<const corev1::Event&>(old)),
                 &errors);
  }
  if (env.custom != nullptr) {
    AppendErrors(env.custom->Check(now, &old, false, env.warns ? env.warnings : nullptr), &errors);
  }
  AppendErrors(CheckDefinition(now, &old), &errors);
  AppendErrors(CheckAdmissionPolicy(now), &errors);
  AppendErrors(CheckWebhooks(now), &errors);
  AllowStoredUrls(old, &errors);
  AppendErrors(CheckDeviceSelectors(now), &errors);
  AppendErrors(client::CheckQueueFields(now), &errors);
  return errors;
}

std::vector<api::FieldError> CheckStatus(const Env& env, const Message& now, const Message& old) {
  std::vector<api::FieldError> errors = api::ValidateStatusUpdate(now, old);
  if (env.custom != nullptr) {
    AppendErrors(env.custom->Check(now, &old, true, env.warns ? env.warnings : nullptr), &errors);
  }
  AppendErrors(CheckAdmissionPolicyStatus(now), &errors);
  AppendErrors(api::ValidateIssueTime(now, old, env.now), &errors);
  return errors;
}

namespace {

// Some clients add the same owner again and again.
void DropRepeatedOwners(const Env& env, metav1::ObjectMeta* meta) {
  auto* owners = meta->mutable_owner_references();
  if (owners->size() < 2) return;
  std::vector<std::string> repeated;
  std::set<std::string> known;
  const auto kept = std::remove_if(owners->begin(), owners->end(), [&](const auto& owner) {
    if (known.insert(owner.SerializeAsString()).second) return false;
    repeated.push_back(owner.uid());
    return true;
  });
  owners->erase(kept, owners->end());
  if (repeated.empty() || env.warnings == nullptr) return;
  env.warnings->push_back(absl::StrCat(
      ".metadata.ownerReferences contains duplicate entries; API server dedups owner references in "
      "1.20+, and may reject such requests as early as 1.24; please fix your requests; duplicate "
      "UID(s) observed: ",
      absl::StrJoin(repeated, ", ")));
}

// One that does not say that it is ready gets no pods, also before any controller has looked at it.
void TaintUnready(corev1::Node* node) {
  constexpr char kNotReady[] = "node.kubernetes.io/not-ready";
  const auto* ready = api::FindCondition(node->status().conditions(), "Ready");
  if (ready != nullptr && ready->status() == "True") return;
  const auto& taints = node->spec().taints();
  if (std::any_of(taints.begin(), taints.end(), [&](const corev1::Taint& taint) {
        return taint.key() == kNotReady && taint.effect() == "NoSchedule";
      })) {
    return;
  }
  corev1::Taint* taint = node->mutable_spec()->add_taints();
  taint->set_key(kNotReady);
  taint->set_effect("NoSchedule");
}

}  // namespace

void PrepareCreate(const Env& env, Message* object) {
  metav1::ObjectMeta* meta = api::MutableMetaOf(object);
  meta->set_uid(env.new_uid());
  *meta->mutable_creation_timestamp() = api::MakeTime(env.now);
  meta->clear_deletion_timestamp();
  meta->clear_deletion_grace_period_seconds();
  meta->clear_self_link();
  if (meta->generation() == 0) meta->clear_generation();
  DropRepeatedOwners(env, meta);
  if (env.custom != nullptr) return PrepareCustomCreate(*env.custom, object);
  const auto* type = object->GetDescriptor();
  // A node says what it is when it registers; what has a status path besides starts without status.
  if (HasStatusPath(*object) && type != corev1::Node::descriptor()) {
    object->GetReflection()->ClearField(object, Part(*object, "status"));
  }
  const Counted* counted = FindCounted(*object);
  if (counted != nullptr && counted->from_creation) meta->set_generation(1);
  if (const Preparation* own = FindPreparation(*object)) own->write(env, nullptr, object);
  if (type == corev1::Pod::descriptor()) {
    PreparePodCreate(env, static_cast<corev1::Pod*>(object));
  } else if (type == corev1::Node::descriptor()) {
    TaintUnready(static_cast<corev1::Node*>(object));
  } else if (type == corev1::Namespace::descriptor()) {
    auto* name_space = static_cast<corev1::Namespace*>(object);
    name_space->mutable_status()->set_phase("Active");
    auto* finalizers = name_space->mutable_spec()->mutable_finalizers();
    if (std::find(finalizers->begin(), finalizers->end(), "kubernetes") == finalizers->end()) {
      name_space->mutable_spec()->add_finalizers("kubernetes");
    }
  }
}

absl::Status FinishCreate(const Env& env, Message* object) {
  if (object->GetDescriptor() == corev1::Service::descriptor()) {
    return FinishServiceCreate(env, static_cast<corev1::Service*>(object));
  }
  SKIFF_RETURN_IF_ERROR(CheckAdminAccess(env, *object));
  if (object->GetDescriptor() == corev1::Pod::descriptor()) {
    auto* pod = static_cast<corev1::Pod*>(object);
    pod->mutable_status()->set_qos_class(QosClassOf(pod->spec()));
  }
  return absl::OkStatus();
}

namespace {

// What no client changes. That it is being deleted is decided elsewhere.
void KeepSystemFields(const metav1::ObjectMeta& before, metav1::ObjectMeta* meta) {
  meta->set_name(before.name());
  if (before.has_namespace_()) meta->set_namespace_(before.namespace_());
  meta->set_resource_version(before.resource_version());
  meta->set_uid(before.uid());
  *meta->mutable_creation_timestamp() = before.creation_timestamp();
  // Who sets them where there are none is told that nobody can.
  if (before.has_deletion_timestamp()) {
    *meta->mutable_deletion_timestamp() = before.deletion_timestamp();
  }
  if (before.has_deletion_grace_period_seconds()) {
    meta->set_deletion_grace_period_seconds(before.deletion_grace_period_seconds());
  }
  meta->clear_self_link();
}

}  // namespace

bool KeepsMetaOnStatus(const Message& object) {
  static const Descriptor* const kKinds[] = {
      admissionregistrationv1::ValidatingAdmissionPolicy::descriptor(),
      apiregistrationv1::APIService::descriptor(),
      certificatesv1::PodCertificateRequest::descriptor(),
      flowcontrolv1::FlowSchema::descriptor(),
      flowcontrolv1::PriorityLevelConfiguration::descriptor(),
      networkingv1::ServiceCIDR::descriptor(),
      resourcev1::DeviceTaintRule::descriptor(),
      resourcev1::ResourceClaim::descriptor(),
      storagemigrationv1::StorageVersionMigration::descriptor(),
      storagev1::VolumeAttachment::descriptor(),
  };
  return api::IsCustom(object) || std::find(std::begin(kKinds), std::end(kKinds),
                                            object.GetDescriptor()) != std::end(kKinds);
}

absl::Status PrepareUpdate(const Env& env, const Message& old, Message* now) {
  const metav1::ObjectMeta& before = *api::MetaOf(old);
  metav1::ObjectMeta* meta = api::MutableMetaOf(now);
  KeepSystemFields(before, meta);
  DropRepeatedOwners(env, meta);
  if (env.custom != nullptr) {
    PrepareCustomUpdate(*env.custom, old, now);
    return absl::OkStatus();
  }
  if (HasStatusPath(*now)) CopyPart(old, Part(*now, "status"), now);
  if (const Preparation* own = FindPreparation(*now)) own->write(env, &old, now);
  const auto* type = now->GetDescriptor();
  if (type == corev1::Service::descriptor()) {
    SKIFF_RETURN_IF_ERROR(PrepareServiceUpdate(env, static_cast<const corev1::Service&>(old),
                                               static_cast<corev1::Service*>(now)));
  } else if (type == corev1::Namespace::descriptor()) {
    CopyPart(old, Part(*now, "spec"), now);  // Finalizers change on the finalize path only.
  }
  meta->clear_generation();
  const int64_t generation = before.generation() + (CountsChange(old, *now) ? 1 : 0);
  if (generation != 0) meta->set_generation(generation);
  return absl::OkStatus();
}

// All that a client may change, or else only who owns which fields.
void TakeMeta(const Message& kind, const metav1::ObjectMeta& before, metav1::ObjectMeta* given,
              metav1::ObjectMeta* into) {
  if (KeepsMetaOnStatus(kind)) {
    into->mutable_managed_fields()->Swap(given->mutable_managed_fields());
    return;
  }
  into->Swap(given);
  KeepSystemFields(before, into);
  into->clear_generation();
  if (before.has_generation()) into->set_generation(before.generation());
  if (kind.GetDescriptor() == appsv1::Deployment::descriptor()) {
    *into->mutable_labels() = before.labels();
  } else if (kind.GetDescriptor() == corev1::Pod::descriptor()) {
    if (!before.has_deletion_timestamp()) into->clear_deletion_timestamp();
    *into->mutable_owner_references() = before.owner_references();
  }
}

// For the most frequent status writes. They usually repeat the stored spec, which then needs no
// copy.
template <typename Kind>
void KeepSpecInPlace(const Kind& before, Kind* now) {
  if (!api::LooksSame(now->spec(), before.spec())) *now->mutable_spec() = before.spec();
  metav1::ObjectMeta given;
  given.Swap(now->mutable_metadata());
  TakeMeta(*now, before.metadata(), &given, now->mutable_metadata());
}

void PrepareStatusUpdate(const Env& env, const Message& old, Message* now) {
  if (now->GetDescriptor() == corev1::Pod::descriptor()) {
    const auto& before = static_cast<const corev1::Pod&>(old);
    auto* pod = static_cast<corev1::Pod*>(now);
    KeepSpecInPlace(before, pod);
    return PreparePodStatus(before, pod);
  }
  if (now->GetDescriptor() == batchv1::Job::descriptor()) {
    return KeepSpecInPlace(static_cast<const batchv1::Job&>(old), static_cast<batchv1::Job*>(now));
  }
  const api::MessagePtr whole(old.New());
  whole->CopyFrom(old);
  if (env.custom != nullptr) {
    PrepareCustomStatus(whole.get(), *now);
  } else {
    CopyPart(*now, Part(*now, "status"), whole.get());
  }
  TakeMeta(*now, *api::MetaOf(old), api::MutableMetaOf(now), api::MutableMetaOf(whole.get()));
  now->GetReflection()->Swap(now, whole.get());
  const Preparation* own = FindPreparation(*now);
  if (own != nullptr && own->status != nullptr) own->status(env, old, now);
}

}  // namespace skiff::apiserver
