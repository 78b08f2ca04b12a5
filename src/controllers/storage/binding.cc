#include "controllers/storage/binding.h"

#include "absl/strings/str_cat.h"
#include "api/local_path.h"
#include "api/storage.h"
#include "k8s.io/api/storage/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

using VolumeClaim = corev1::PersistentVolumeClaim;

// Events expire after an hour.
constexpr absl::Duration kExplainAgain = absl::Minutes(55);
constexpr int kMostVolumesExplained = 3;

Plan PlanOfUpdate(api::MessagePtr object, const std::string& subresource = "") {
  Plan plan;
  plan.writes.push_back(client::Write::Update(std::move(object), subresource));
  return plan;
}

Plan SetVolumePhase(const api::Object& volume, const std::string& phase,
                    const std::string& message = "") {
  auto changed = volume.CopyAs<corev1::PersistentVolume>();
  if (changed->status().phase() == phase) return {};
  changed->mutable_status()->set_phase(phase);
  changed->mutable_status()->clear_message();
  if (!message.empty()) changed->mutable_status()->set_message(message);
  return PlanOfUpdate(std::move(changed), "status");
}

Plan CompleteBinding(const VolumeClaim& claim, const api::Object& volume_object) {
  const auto& volume = volume_object.As<corev1::PersistentVolume>();
  Plan plan;
  if (volume.spec().claim_ref().uid() != claim.metadata().uid()) {
    plan.writes.push_back(client::Write::Update(api::ReserveFor(volume, claim)));
  }
  if (claim.spec().volume_name().empty() ||
      !claim.metadata().annotations().contains(api::kBindCompletedAnnotation)) {
    auto changed = std::make_unique<VolumeClaim>(claim);
    auto& annotations = *changed->mutable_metadata()->mutable_annotations();
    if (claim.spec().volume_name().empty()) annotations[api::kBoundByControllerAnnotation] = "yes";
    annotations[api::kBindCompletedAnnotation] = "yes";
    changed->mutable_spec()->set_volume_name(volume.metadata().name());
    plan.writes.push_back(client::Write::Update(std::move(changed)));
  }
  if (!plan.writes.empty() || claim.status().phase() == "Bound") return plan;
  plan = SetVolumePhase(volume_object, "Bound");
  auto changed = std::make_unique<VolumeClaim>(claim);
  corev1::PersistentVolumeClaimStatus* status = changed->mutable_status();
  status->set_phase("Bound");
  *status->mutable_access_modes() = volume.spec().access_modes();
  *status->mutable_capacity() = volume.spec().capacity();
  if (volume.spec().has_volume_attributes_class_name()) {
    status->set_current_volume_attributes_class_name(volume.spec().volume_attributes_class_name());
  }
  plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
  return plan;
}

Plan MarkClaimLost(const api::ObjectPtr& claim, const std::string& reason,
                   const std::string& message) {
  auto changed = claim->CopyAs<VolumeClaim>();
  if (changed->status().phase() == "Lost") return {};
  changed->mutable_status()->set_phase("Lost");
  changed->mutable_status()->clear_access_modes();
  changed->mutable_status()->clear_capacity();
  Plan plan = PlanOfUpdate(std::move(changed), "status");
  plan.events.push_back({claim, "Warning", reason, message});
  return plan;
}

Plan PlanClaimWithVolumeName(const ClaimObserved& in) {
  const auto& claim = in.claim->As<VolumeClaim>();
  const bool was_bound = claim.status().phase() != "Pending";
  const std::string name = absl::StrCat("volume \"", claim.spec().volume_name(), "\"");
  if (in.named_volume == nullptr) {
    if (was_bound) {
      return MarkClaimLost(
          in.claim, "ClaimLost",
          "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    }
    return ExplainWait(in.claim, "Warning", "FailedBinding", name + " does not exist", in.now);
  }
  const auto& volume = in.named_volume->As<corev1::PersistentVolume>();
  if (volume.spec().has_claim_ref() && !api::IsReservedFor(volume, claim)) {
    if (was_bound) {
      return MarkClaimLost(
          in.claim, "ClaimMisbound",
          "Two claims are bound to the same volume, this one is bound incorrectly");
    }
    return ExplainWait(in.claim, "Warning", "FailedBinding",
                       name + " already bound to a different claim.", in.now);
  }
  if (!was_bound && !volume.spec().has_claim_ref()) {
    if (const std::string why = api::VolumeMismatch(volume, claim); !why.empty()) {
      return ExplainWait(in.claim, "Warning", "VolumeMismatch",
                         absl::StrCat("Cannot bind to requested ", name, ": ", why), in.now);
    }
  }
  return CompleteBinding(claim, *in.named_volume);
}

// Lists why the first few free volumes do not fit, each after a semicolon.
std::string ExplainCandidates(const ClaimObserved& in) {
  std::string out;
  int count = 0;
  for (const api::ObjectPtr& volume : in.candidates) {
    const std::string why =
        api::WhyNotCandidate(volume->As<corev1::PersistentVolume>(), in.claim->As<VolumeClaim>());
    if (why.empty() || ++count > kMostVolumesExplained) continue;
    absl::StrAppend(&out, "; ", volume->meta().name(), ": ", why);
  }
  if (count > kMostVolumesExplained) {
    absl::StrAppend(&out, "; ", count - kMostVolumesExplained, " more volumes do not fit");
  }
  return out;
}

// The scheduler chooses among free volumes for a delayed claim, unless the pod bypassed it.
api::ObjectPtr ChooseVolume(const ClaimObserved& in, bool delayed) {
  for (api::ObjectPtr& object : api::MatchingVolumes(in.claim->As<VolumeClaim>(), in.candidates)) {
    const auto& volume = object->As<corev1::PersistentVolume>();
    if (!delayed || volume.spec().has_claim_ref()) return std::move(object);
    if (in.consumer_node == nullptr) return nullptr;
    const metav1::ObjectMeta& node = in.consumer_node->meta();
    if (api::VolumeAllowsNode(volume, {node.name(), node.labels()})) return std::move(object);
  }
  return nullptr;
}

Plan PlanProvisioning(const ClaimObserved& in, const storagev1::StorageClass& storage_class) {
  const bool delayed = api::WaitsForFirstConsumer(storage_class);
  auto changed = in.claim->CopyAs<VolumeClaim>();
  auto& annotations = *changed->mutable_metadata()->mutable_annotations();
  const bool has_node = annotations.contains(api::kSelectedNodeAnnotation);
  if (has_node && !in.selected_node_exists) {
    annotations.erase(api::kSelectedNodeAnnotation);  // The scheduler selects another node.
    return PlanOfUpdate(std::move(changed));
  }
  const std::string& provisioner = storage_class.provisioner();
  if (delayed && !has_node && in.consumer_node == nullptr) {
    const std::string misfits = provisioner == api::kNoProvisioner ? ExplainCandidates(in) : "";
    if (in.consumer == nullptr) {
      return ExplainWait(in.claim, "Normal", "WaitForFirstConsumer",
                         "waiting for first consumer to be created before binding", in.now);
    }
    return ExplainWait(
        in.claim, "Normal", "WaitForPodScheduled",
        absl::StrCat("waiting for pod ", in.consumer->meta().name(), " to be scheduled", misfits),
        in.now);
  }
  if (provisioner == api::kNoProvisioner) {
    return ExplainWait(in.claim, "Warning", "ProvisioningFailed",
                       absl::StrCat("no persistent volume fits this claim, and storage class \"",
                                    storage_class.metadata().name(), "\" has no provisioner",
                                    ExplainCandidates(in)),
                       in.now);
  }
  if ((delayed && !has_node) || annotations[api::kProvisionerAnnotation] != provisioner) {
    if (delayed && !has_node) {
      annotations[api::kSelectedNodeAnnotation] = in.consumer_node->meta().name();
    }
    annotations[api::kProvisionerAnnotation] = provisioner;
    annotations["volume.beta.kubernetes.io/storage-provisioner"] = provisioner;
    return PlanOfUpdate(std::move(changed));
  }
  if (provisioner == api::kLocalPathDriver) return {};
  return ExplainWait(
      in.claim, "Normal", "ExternalProvisioning",
      absl::StrCat("Waiting for a volume to be created either by the external provisioner '",
                   provisioner,
                   "' or manually by the system administrator. If volume creation is delayed, "
                   "please verify that the provisioner is running and correctly registered."),
      in.now);
}

// Reports a reclaim policy that no controller will carry out.
Plan PlanReleasedVolume(const api::ObjectPtr& object) {
  const auto& volume = object->As<corev1::PersistentVolume>();
  if (volume.status().phase() == "Failed") return {};
  if (volume.status().phase() != "Released") return SetVolumePhase(*object, "Released");
  const std::string& policy = volume.spec().persistent_volume_reclaim_policy();
  const auto local = api::LocalPathOf(volume);
  const bool has_deleter =
      local ? local->handle == volume.metadata().name() && api::IsLocalPathHandle(local->handle)
            : volume.spec().persistent_volume_source().has_csi() ||
                  volume.metadata().annotations().contains(api::kProvisionedByAnnotation);
  if (policy == "Retain" || (policy == "Delete" && has_deleter)) return {};
  const std::string message =
      absl::StrCat("reclaim policy ", policy,
                   " is not supported for this volume, so its data was kept; remove the data by "
                   "hand and delete the PersistentVolume");
  Plan plan = SetVolumePhase(*object, "Failed", message);
  plan.events.push_back({object, "Warning", absl::StrCat("VolumeFailed", policy), message});
  return plan;
}

}  // namespace

Plan ExplainWait(const api::ObjectPtr& object, const std::string& type, const std::string& reason,
                 const std::string& message, absl::Time now) {
  Plan plan;
  plan.events.push_back({object, type, reason, message});
  plan.WakeAt(now + kExplainAgain);
  return plan;
}

std::string ClaimKeyOf(const corev1::PersistentVolume& volume) {
  const corev1::ObjectReference& ref = volume.spec().claim_ref();
  return absl::StrCat(ref.namespace_(), "/", ref.name());
}

Plan PlanClaimBinding(const ClaimObserved& observed) {
  const auto& claim = observed.claim->As<VolumeClaim>();
  if (!claim.spec().volume_name().empty()) return PlanClaimWithVolumeName(observed);
  if (claim.metadata().has_deletion_timestamp()) return {};
  const storagev1::StorageClass* storage_class =
      observed.storage_class == nullptr ? nullptr
                                        : &observed.storage_class->As<storagev1::StorageClass>();
  const bool delayed = storage_class != nullptr && api::WaitsForFirstConsumer(*storage_class);
  if (const api::ObjectPtr volume = ChooseVolume(observed, delayed)) {
    return CompleteBinding(claim, *volume);
  }
  if (storage_class != nullptr) return PlanProvisioning(observed, *storage_class);
  if (const std::string name = api::StorageClassNameOf(claim); !name.empty()) {
    return ExplainWait(observed.claim, "Warning", "ProvisioningFailed",
                       absl::StrCat("storageclass.storage.k8s.io \"", name, "\" not found",
                                    ExplainCandidates(observed)),
                       observed.now);
  }
  if (!claim.spec().has_storage_class_name() && !observed.default_class.empty() &&
      !claim.metadata().annotations().contains("volume.beta.kubernetes.io/storage-class")) {
    auto changed = std::make_unique<VolumeClaim>(claim);  // It is older than the default class.
    changed->mutable_spec()->set_storage_class_name(observed.default_class);
    return PlanOfUpdate(std::move(changed));
  }
  return ExplainWait(observed.claim, "Normal", "FailedBinding",
                     "no persistent volumes available for this claim and no storage class is set" +
                         ExplainCandidates(observed),
                     observed.now);
}

Plan PlanVolumePhase(const api::ObjectPtr& object, const api::ObjectPtr& claim) {
  const auto& volume = object->As<corev1::PersistentVolume>();
  const std::string& claim_uid = volume.spec().claim_ref().uid();
  const bool deletes_data = volume.spec().persistent_volume_reclaim_policy() == "Delete";
  if (volume.metadata().has_deletion_timestamp() && volume.status().phase() != "Bound" &&
      (!deletes_data || claim_uid.empty() || volume.status().phase() == "Failed") &&
      HasFinalizer(volume.metadata(), api::kLocalPathFinalizer)) {
    Plan plan;
    plan.writes.push_back(WithoutFinalizer(*object, api::kLocalPathFinalizer));
    return plan;
  }
  if (claim_uid.empty()) return SetVolumePhase(*object, "Available");
  if (claim == nullptr || claim->meta().uid() != claim_uid) return PlanReleasedVolume(object);
  const auto& typed = claim->As<VolumeClaim>();
  if (typed.spec().volume_name().empty()) return {};  // The claim's plan completes the binding.
  if (typed.spec().volume_name() == volume.metadata().name()) {
    return typed.status().phase() == "Bound" ? SetVolumePhase(*object, "Bound") : Plan();
  }
  // The claim was bound to another volume in the meantime.
  const auto& annotations = volume.metadata().annotations();
  if (deletes_data && annotations.contains(api::kProvisionedByAnnotation)) {
    return PlanReleasedVolume(object);
  }
  auto changed = std::make_unique<corev1::PersistentVolume>(volume);
  if (annotations.contains(api::kBoundByControllerAnnotation)) {
    changed->mutable_spec()->clear_claim_ref();
    changed->mutable_metadata()->mutable_annotations()->erase(api::kBoundByControllerAnnotation);
  } else {
    changed->mutable_spec()->mutable_claim_ref()->clear_uid();
  }
  return PlanOfUpdate(std::move(changed));
}

}  // namespace skiff::controllers
