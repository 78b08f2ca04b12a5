// DefaultStorageClass and DefaultIngressClass: the class of what names none.
// PersistentVolumeClaimResize: whether a class lets its volumes grow.
#include "api/errors.h"
#include "api/ingress_class.h"
#include "api/pod_resources.h"
#include "api/storage.h"
#include "apiserver/admission/admission.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;

// The name of the newest class that has one of the marks of a default; of those that are as new,
// the first by name. Empty if there is none.
std::string DefaultOf(const AdmissionRequest& request, const api::ResourceInfo& classes,
                      std::initializer_list<const char*> marks) {
  api::ObjectPtr best;
  request.list(classes, "", [&](const api::ObjectPtr& one) {
    const auto& annotations = one->meta().annotations();
    const bool is_default = std::any_of(marks.begin(), marks.end(), [&](const char* mark) {
      const auto found = annotations.find(mark);
      return found != annotations.end() && found->second == "true";
    });
    if (!is_default) return;
    // They come by name.
    // The built-in class is the default only if no other class is.
    if (best != nullptr && api::IsBuiltInIngressClass(*one)) return;
    if (best == nullptr || api::IsBuiltInIngressClass(*best) ||
        one->meta().creation_timestamp().seconds() > best->meta().creation_timestamp().seconds()) {
      best = one;
    }
  });
  return best == nullptr ? "" : best->meta().name();
}

api::Quantity SizeOf(const corev1::PersistentVolumeClaim& claim) {
  return api::AmountsOf(claim.spec().resources().requests())["storage"];
}

}  // namespace

absl::Status AdmitStorageClass(const AdmissionRequest& request, Message* object) {
  if (request.operation != AdmissionRequest::Operation::kCreate ||
      object->GetDescriptor() != corev1::PersistentVolumeClaim::descriptor()) {
    return absl::OkStatus();
  }
  auto* claim = static_cast<corev1::PersistentVolumeClaim*>(object);
  if (claim->spec().has_storage_class_name() ||
      claim->metadata().annotations().contains("volume.beta.kubernetes.io/storage-class")) {
    return absl::OkStatus();
  }
  std::vector<api::ObjectPtr> classes;
  request.list(api::ResourceOf<storagev1::StorageClass>(), "",
               [&classes](const api::ObjectPtr& one) { classes.push_back(one); });
  const std::string name = api::DefaultStorageClassName(classes);
  if (!name.empty()) claim->mutable_spec()->set_storage_class_name(name);
  return absl::OkStatus();
}

absl::Status CheckClaimGrowth(const AdmissionRequest& request, const Message* object) {
  if (request.operation != AdmissionRequest::Operation::kUpdate || object == nullptr ||
      object->GetDescriptor() != corev1::PersistentVolumeClaim::descriptor()) {
    return absl::OkStatus();
  }
  const auto& now = static_cast<const corev1::PersistentVolumeClaim&>(*object);
  const auto& old = static_cast<const corev1::PersistentVolumeClaim&>(*request.old);
  if (!(SizeOf(old) < SizeOf(now))) return absl::OkStatus();
  const std::string& name = now.spec().storage_class_name();
  const api::ObjectPtr found =
      name.empty() || name != old.spec().storage_class_name()
          ? nullptr
          : request.find(api::ResourceOf<storagev1::StorageClass>(), "", name);
  if (found != nullptr && found->As<storagev1::StorageClass>().allow_volume_expansion()) {
    return absl::OkStatus();
  }
  return api::Forbidden(*request.resource, request.name,
                        "only dynamically provisioned pvc can be resized and the storageclass that "
                        "provisions the pvc must support resize");
}

absl::Status AdmitIngressClass(const AdmissionRequest& request, Message* object) {
  if (request.operation != AdmissionRequest::Operation::kCreate ||
      object->GetDescriptor() != networkingv1::Ingress::descriptor()) {
    return absl::OkStatus();
  }
  auto* ingress = static_cast<networkingv1::Ingress*>(object);
  if (ingress->spec().has_ingress_class_name() ||
      ingress->metadata().annotations().contains("kubernetes.io/ingress.class")) {
    return absl::OkStatus();
  }
  const std::string name = DefaultOf(request, api::ResourceOf<networkingv1::IngressClass>(),
                                     {"ingressclass.kubernetes.io/is-default-class"});
  if (!name.empty()) ingress->mutable_spec()->set_ingress_class_name(name);
  return absl::OkStatus();
}

}  // namespace skiff::apiserver
