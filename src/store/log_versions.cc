#include "store/log_versions.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/types.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"
#include "store/txn_codec.h"

namespace skiff::store {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// A member stops when it reads a log entry of a kind that it does not know.
constexpr absl::string_view kKindsOfVersion4[] = {
    "ClusterTrustBundle",      "DeviceTaintRule",
    "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
    "PodCertificateRequest",   "StorageVersionMigration",
};

// A member drops these fields when it updates the object, because it does not know them or their
// feature gate was disabled. Fields that a node reports again with each status are not listed.
constexpr absl::string_view kFieldsOfVersion4[] = {
    "autoscaling.v2.HorizontalPodAutoscalerCondition.observed_generation",
    "core.v1.ContainerStatus.allocated_resources_status",
    "core.v1.PodStatus.extended_resource_claim_status",
    "core.v1.VolumeProjection.cluster_trust_bundle",
    "core.v1.VolumeProjection.pod_certificate",
    "storage.v1.CSIDriverSpec.prevent_pod_scheduling_if_missing",
    "resource.v1.AllocatedDeviceStatus.share_id",
    "resource.v1.AllocationResult.allocation_timestamp",
    "resource.v1.Device.allow_multiple_allocations",
    "resource.v1.Device.binding_conditions",
    "resource.v1.Device.binds_to_node",
    "resource.v1.Device.consumes_counters",
    "resource.v1.Device.taints",
    "resource.v1.DeviceClassSpec.extended_resource_name",
    "resource.v1.DeviceConstraint.distinct_attribute",
    "resource.v1.DeviceRequestAllocationResult.binding_conditions",
    "resource.v1.DeviceRequestAllocationResult.consumed_capacity",
    "resource.v1.DeviceRequestAllocationResult.share_id",
    "resource.v1.DeviceRequestAllocationResult.tolerations",
    "resource.v1.DeviceSubRequest.capacity",
    "resource.v1.DeviceSubRequest.tolerations",
    "resource.v1.ExactDeviceRequest.capacity",
    "resource.v1.ExactDeviceRequest.tolerations",
    "resource.v1.ResourceSliceSpec.per_device_node_selection",
    "resource.v1.ResourceSliceSpec.shared_counters",
};

bool IsSinceVersion3(absl::string_view key) {
  return ResourceOfKey(key) == nullptr || absl::StartsWith(key, "apiextensions.k8s.io/") ||
         absl::StartsWith(key, "admissionregistration.k8s.io/");
}

// Returns the first field of version 4 that is set in `message`, or null.
const FieldDescriptor* FindFieldOfVersion4(const Message& message) {
  const auto& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    // Defaulting sets flags to false, which means the same as their absence.
    if (field->type() == FieldDescriptor::TYPE_BOOL && !field->is_repeated() &&
        !reflection.GetBool(message, field)) {
      continue;
    }
    const absl::string_view name = absl::StripPrefix(field->full_name(), "k8s.io.api.");
    if (std::ranges::find(kFieldsOfVersion4, name) != std::end(kFieldsOfVersion4)) return field;
    if (field->message_type() == nullptr || field->is_map()) continue;
    const int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    for (int i = 0; i < count; ++i) {
      const Message& below = field->is_repeated() ? reflection.GetRepeatedMessage(message, field, i)
                                                  : reflection.GetMessage(message, field);
      if (const FieldDescriptor* found = FindFieldOfVersion4(below)) return found;
    }
  }
  return nullptr;
}

absl::Status NeedsUpgradedMembers(absl::string_view what) {
  return absl::FailedPreconditionError(
      absl::StrCat(what,
                   ": a member of the control plane runs an earlier program that does not know "
                   "this: replace the program of every member first"));
}

}  // namespace

absl::Status CheckFitsLogVersion(const Op& op, uint32_t version) {
  if (version >= 4) return absl::OkStatus();
  if (version < 3 && IsSinceVersion3(op.key)) {
    return NeedsUpgradedMembers(op.key.substr(0, op.key.find('/')));
  }
  const api::ResourceInfo* resource = ResourceOfKey(op.key);
  if (resource == nullptr) return absl::OkStatus();
  if (std::ranges::find(kKindsOfVersion4, resource->kind) != std::end(kKindsOfVersion4)) {
    return NeedsUpgradedMembers(resource->qualified());
  }
  // An earlier leader would scale to zero without the condition that lets the HPA scale up again.
  const auto* hpa = dynamic_cast<const autoscalingv2::HorizontalPodAutoscaler*>(op.object.get());
  if (hpa != nullptr && hpa->spec().has_min_replicas() && hpa->spec().min_replicas() == 0) {
    return NeedsUpgradedMembers("minReplicas: 0");
  }
  const FieldDescriptor* field = op.object == nullptr ? nullptr : FindFieldOfVersion4(*op.object);
  if (field == nullptr) return absl::OkStatus();
  return NeedsUpgradedMembers(
      absl::StrCat("the field ", field->json_name(), " of ", resource->qualified()));
}

}  // namespace skiff::store
