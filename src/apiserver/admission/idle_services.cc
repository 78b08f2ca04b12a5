#include "apiserver/admission/idle_services.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/same.h"
#include "api/scale.h"
#include "api/service_sleep.h"
#include "api/storage.h"

namespace skiff::apiserver {
namespace {

constexpr char kLastAppliedByKubectl[] = "kubectl.kubernetes.io/last-applied-configuration";

template <typename Workload>
bool RestoresOnlyReplicas(const google::protobuf::Message& old,
                          const google::protobuf::Message& now, int32_t replicas) {
  if (now.GetDescriptor() != Workload::descriptor()) return false;
  const auto& spec = static_cast<const Workload&>(now).spec();
  return spec.replicas() == replicas &&
         api::LooksSame(spec.template_(), static_cast<const Workload&>(old).spec().template_());
}

absl::Status AdmitSleepingWorkload(const AdmissionRequest& request,
                                   google::protobuf::Message* object) {
  const int32_t replicas = request.old == nullptr ? 0 : api::AsleepReplicasOf(*request.old);
  if (replicas == 0 || !api::HasAsleepReplicas(*object)) return absl::OkStatus();
  metav1::ObjectMeta* meta = api::MutableMetaOf(object);
  if (request.subresource == "scale") {
    // The user's number replaces the remembered one, also if it is zero.
    meta->mutable_annotations()->erase(api::kAsleepReplicasAnnotation);
  } else if (RestoresOnlyReplicas<appsv1::Deployment>(*request.old, *object, replicas) ||
             RestoresOnlyReplicas<appsv1::StatefulSet>(*request.old, *object, replicas)) {
    // A tool that applies the same manifest again and again would never let the workload sleep.
    api::SetReplicas(object, 0);
  } else if (const std::string applied = api::AnnotationValue(*meta, kLastAppliedByKubectl);
             applied != api::AnnotationValue(*api::MetaOf(*request.old), kLastAppliedByKubectl)) {
    const auto manifest = api::JsonValue::Parse(applied);
    if (manifest.ok()) api::EndSleepIfScaledToZero(*manifest, object);
  }
  return absl::OkStatus();
}

bool MayScaleAll(const AdmissionRequest& request, absl::string_view resource) {
  Attributes asked;
  asked.user = &request.user;
  asked.group = "apps";
  asked.version = "v1";
  asked.resource = resource;
  asked.name_space = request.name_space;
  for (const char* subresource : {"scale", ""}) {
    for (const char* verb : {"update", "patch"}) {
      asked.subresource = subresource;
      asked.verb = verb;
      if (request.authorizer.Authorize(asked).allowed()) return true;
    }
  }
  return false;
}

// The controller scales whichever workloads the selector matches, now or later.
bool ChangesWhatSleeps(const corev1::Service* old, const corev1::Service& now) {
  return old == nullptr || !api::HasIdleTime(old->metadata()) ||
         !api::SameEntries(old->spec().selector(), now.spec().selector()) ||
         api::AnnotationValue(old->metadata(), api::kIdleAfterAnnotation) !=
             api::AnnotationValue(now.metadata(), api::kIdleAfterAnnotation);
}

absl::Status CheckIdleService(const AdmissionRequest& request,
                              const google::protobuf::Message* object) {
  if (object == nullptr || object->GetDescriptor() != corev1::Service::descriptor()) {
    return absl::OkStatus();
  }
  const auto& service = static_cast<const corev1::Service&>(*object);
  if (!api::HasIdleTime(service.metadata())) return absl::OkStatus();
  const auto* old = static_cast<const corev1::Service*>(request.old);
  const bool changed = ChangesWhatSleeps(old, service);
  // A value that an earlier release has stored must not block other changes.
  if (const auto settings = api::SleepSettingsOf(service.metadata());
      !settings.ok() && (changed || api::SleepSettingsOf(old->metadata()).ok())) {
    return api::BadRequest(settings.status().message());
  }
  for (const char* resource : {"deployments", "statefulsets"}) {
    if (!changed || MayScaleAll(request, resource)) continue;
    return api::Forbidden(
        *request.resource, request.name,
        absl::StrCat("the annotation ", api::kIdleAfterAnnotation,
                     " scales workloads, so it requires the permission to update ", resource,
                     "/scale in the namespace ", request.name_space));
  }
  return absl::OkStatus();
}

// The permission to write a workload's status must not be enough to scale it.
void KeepAsleepReplicas(const google::protobuf::Message& old, google::protobuf::Message* object) {
  if (api::HasAsleepReplicas(old)) {
    (*api::MutableMetaOf(object)->mutable_annotations())[api::kAsleepReplicasAnnotation] =
        api::AnnotationValue(*api::MetaOf(old), api::kAsleepReplicasAnnotation);
  } else if (api::HasAsleepReplicas(*object)) {
    api::MutableMetaOf(object)->mutable_annotations()->erase(api::kAsleepReplicasAnnotation);
  }
}

absl::Status AdmitIdleServices(const AdmissionRequest& request, google::protobuf::Message* object) {
  if (request.subresource == "status" && object != nullptr && request.old != nullptr) {
    KeepAsleepReplicas(*request.old, object);
  }
  const bool is_workload_write = request.subresource.empty() || request.subresource == "scale";
  return object != nullptr && is_workload_write ? AdmitSleepingWorkload(request, object)
                                                : absl::OkStatus();
}

}  // namespace

// A status update can change annotations too, so the check sees all paths.
AdmissionPlugin IdleServices() {
  return {"IdleServices", AdmitIdleServices, CheckIdleService, /*all_paths=*/true};
}

}  // namespace skiff::apiserver
