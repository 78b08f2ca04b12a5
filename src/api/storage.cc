#include "api/storage.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "api/local_path.h"
#include "api/node_fit.h"
#include "api/pod_resources.h"
#include "api/selector.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::api {
namespace {

template <typename T>
std::string StorageClassNameIn(const T& object) {
  const auto& annotations = object.metadata().annotations();
  const auto beta = annotations.find("volume.beta.kubernetes.io/storage-class");
  return beta != annotations.end() ? beta->second : object.spec().storage_class_name();
}

bool AnyTermMatches(const corev1::NodeSelector& selector, const NodeIdentity& node) {
  const auto& terms = selector.node_selector_terms();
  return terms.empty() || std::any_of(terms.begin(), terms.end(), [&](const auto& term) {
           return Matches(term, node.name, node.labels);
         });
}

}  // namespace

std::string AnnotationValue(const metav1::ObjectMeta& meta, const std::string& key) {
  const auto found = meta.annotations().find(key);
  return found == meta.annotations().end() ? "" : found->second;
}

std::string StorageClassNameOf(const corev1::PersistentVolumeClaim& claim) {
  return StorageClassNameIn(claim);
}

std::string StorageClassNameOf(const corev1::PersistentVolume& volume) {
  return StorageClassNameIn(volume);
}

std::string DefaultStorageClassName(const std::vector<ObjectPtr>& classes) {
  const auto rank = [](const Object& one) {
    const bool built_in = one.meta().name() == kLocalPathClass &&
                          one.As<storagev1::StorageClass>().provisioner() == kLocalPathDriver;
    return std::make_tuple(!built_in, one.meta().creation_timestamp().seconds());
  };
  const Object* best = nullptr;
  for (const ObjectPtr& one : classes) {
    const bool is_default =
        AnnotationValue(one->meta(), "storageclass.kubernetes.io/is-default-class") == "true" ||
        AnnotationValue(one->meta(), "storageclass.beta.kubernetes.io/is-default-class") == "true";
    if (is_default && (best == nullptr || rank(*one) > rank(*best))) best = one.get();
  }
  return best == nullptr ? "" : best->meta().name();
}

bool WaitsForFirstConsumer(const storagev1::StorageClass& storage_class) {
  return storage_class.volume_binding_mode() == "WaitForFirstConsumer";
}

Quantity RequestedStorage(const corev1::PersistentVolumeClaim& claim) {
  return AmountsOf(claim.spec().resources().requests())["storage"];
}

Quantity StorageCapacity(const corev1::PersistentVolume& volume) {
  return AmountsOf(volume.spec().capacity())["storage"];
}

std::string ClaimNameOf(const corev1::Pod& pod, const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  if (source.has_ephemeral()) return absl::StrCat(pod.metadata().name(), "-", volume.name());
  return source.persistent_volume_claim().claim_name();
}

bool HasClaims(const corev1::PodSpec& spec) {
  return std::any_of(spec.volumes().begin(), spec.volumes().end(), [](const auto& volume) {
    return volume.volume_source().has_persistent_volume_claim() ||
           volume.volume_source().has_ephemeral();
  });
}

bool IsClaimOwnedBy(const corev1::PersistentVolumeClaim& claim, const corev1::Pod& pod) {
  const auto& owners = claim.metadata().owner_references();
  return std::any_of(owners.begin(), owners.end(), [&](const auto& owner) {
    return owner.controller() && owner.uid() == pod.metadata().uid();
  });
}

bool IsReservedFor(const corev1::PersistentVolume& volume,
                   const corev1::PersistentVolumeClaim& claim) {
  const corev1::ObjectReference& ref = volume.spec().claim_ref();
  return ref.name() == claim.metadata().name() &&
         ref.namespace_() == claim.metadata().namespace_() &&
         (ref.uid().empty() || ref.uid() == claim.metadata().uid());
}

std::unique_ptr<corev1::PersistentVolume> ReserveFor(const corev1::PersistentVolume& volume,
                                                     const corev1::PersistentVolumeClaim& claim) {
  auto out = std::make_unique<corev1::PersistentVolume>(volume);
  if (!volume.spec().has_claim_ref()) {
    (*out->mutable_metadata()->mutable_annotations())[kBoundByControllerAnnotation] = "yes";
  }
  corev1::ObjectReference* ref = out->mutable_spec()->mutable_claim_ref();
  ref->set_api_version("v1");
  ref->set_kind("PersistentVolumeClaim");
  ref->set_namespace_(claim.metadata().namespace_());
  ref->set_name(claim.metadata().name());
  ref->set_uid(claim.metadata().uid());
  ref->set_resource_version(claim.metadata().resource_version());
  return out;
}

bool VolumeAllowsNode(const corev1::PersistentVolume& volume, const NodeIdentity& node) {
  return AnyTermMatches(volume.spec().node_affinity().required(), node);
}

corev1::NodeSelector TopologySelectorOf(const storagev1::StorageClass& storage_class) {
  corev1::NodeSelector out;
  for (const corev1::TopologySelectorTerm& topology : storage_class.allowed_topologies()) {
    corev1::NodeSelectorTerm* term = out.add_node_selector_terms();
    for (const auto& expression : topology.match_label_expressions()) {
      corev1::NodeSelectorRequirement* requirement = term->add_match_expressions();
      requirement->set_key(expression.key());
      requirement->set_operator_("In");
      *requirement->mutable_values() = expression.values();
    }
  }
  return out;
}

bool ClassAllowsNode(const storagev1::StorageClass& storage_class, const NodeIdentity& node) {
  return AnyTermMatches(TopologySelectorOf(storage_class), node);
}

std::string VolumeMismatch(const corev1::PersistentVolume& volume,
                           const corev1::PersistentVolumeClaim& claim) {
  if (volume.metadata().has_deletion_timestamp()) return "the volume is being deleted";
  if (StorageClassNameOf(volume) != StorageClassNameOf(claim)) {
    return absl::StrCat("storageClassName does not match (\"", StorageClassNameOf(volume),
                        "\", requested \"", StorageClassNameOf(claim), "\")");
  }
  if (StorageCapacity(volume) < RequestedStorage(claim)) {
    return absl::StrCat("the volume is too small (", StorageCapacity(volume).ToString(),
                        ", requested ", RequestedStorage(claim).ToString(), ")");
  }
  if (volume.spec().volume_attributes_class_name() != claim.spec().volume_attributes_class_name()) {
    return "volumeAttributesClassName does not match";
  }
  if (volume.spec().volume_mode() != claim.spec().volume_mode()) {
    return absl::StrCat("the volume's volumeMode is not ", claim.spec().volume_mode());
  }
  const auto& offered = volume.spec().access_modes();
  for (const std::string& mode : claim.spec().access_modes()) {
    if (std::find(offered.begin(), offered.end(), mode) == offered.end()) {
      return absl::StrCat("the volume lacks the access mode ", mode);
    }
  }
  return "";
}

std::string WhyNotCandidate(const corev1::PersistentVolume& volume,
                            const corev1::PersistentVolumeClaim& claim) {
  if (volume.spec().has_claim_ref()) {
    if (!IsReservedFor(volume, claim)) return "the volume belongs to another claim";
    // As in Kubernetes, an explicit reservation overrides the class and the selector.
    corev1::PersistentVolume reserved = volume;
    (*reserved.mutable_metadata()
          ->mutable_annotations())["volume.beta.kubernetes.io/storage-class"] =
        StorageClassNameOf(claim);
    return VolumeMismatch(reserved, claim);
  }
  if (std::string why = VolumeMismatch(volume, claim); !why.empty()) return why;
  if (claim.spec().has_selector()) {
    const auto selector = LabelSelector::FromProto(claim.spec().selector());
    if (!selector.ok() || !selector->Matches(volume.metadata().labels())) {
      return "the volume's labels do not match the selector";
    }
  }
  return volume.status().phase() == "Available" ? "" : "the volume is not Available yet";
}

std::vector<ObjectPtr> MatchingVolumes(const corev1::PersistentVolumeClaim& claim,
                                       const std::vector<ObjectPtr>& volumes) {
  std::vector<std::pair<Quantity, ObjectPtr>> sized;
  for (const ObjectPtr& object : volumes) {
    const auto& volume = object->As<corev1::PersistentVolume>();
    if (!WhyNotCandidate(volume, claim).empty()) continue;
    if (volume.spec().has_claim_ref()) return {object};
    sized.emplace_back(StorageCapacity(volume), object);
  }
  std::sort(sized.begin(), sized.end(), [](const auto& a, const auto& b) {
    return a.first == b.first ? a.second->meta().name() < b.second->meta().name()
                              : a.first < b.first;
  });
  std::vector<ObjectPtr> out;
  out.reserve(sized.size());
  for (auto& [size, object] : sized) out.push_back(std::move(object));
  return out;
}

}  // namespace skiff::api
