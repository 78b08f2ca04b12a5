#include "node/csi/claim_expansion.h"

#include "absl/algorithm/container.h"
#include "api/conditions.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

bool AwaitsNodeExpansion(const corev1::PersistentVolumeClaim& claim) {
  const auto& statuses = claim.status().allocated_resource_statuses();
  if (const auto found = statuses.find("storage"); found != statuses.end()) {
    return found->second == "NodeResizePending" || found->second == "NodeResizeInProgress";
  }
  // Resizers without the feature RecoverVolumeExpansionFailure set only the condition.
  return api::FindCondition(claim.status().conditions(), "FileSystemResizePending") != nullptr;
}

int64_t ClaimCapacityBytes(const corev1::PersistentVolumeClaim& claim) {
  return AmountOf(claim.status().capacity(), "storage", /*milli=*/false);
}

bool WasExpandedElsewhere(const corev1::PersistentVolumeClaim& claim, int64_t mounted_bytes) {
  return mounted_bytes > 0 && ClaimCapacityBytes(claim) > mounted_bytes &&
         absl::c_linear_search(claim.spec().access_modes(), "ReadWriteMany") &&
         !claim.metadata().annotations().contains(
             "volume.kubernetes.io/node-expansion-not-required");
}

bool IsExpansionInfeasible(const absl::Status& result) {
  return absl::IsInvalidArgument(result) || absl::IsOutOfRange(result) || absl::IsNotFound(result);
}

void RecordExpansion(const absl::Status& result, const api::Quantity& size, absl::Time now,
                     corev1::PersistentVolumeClaimStatus* status) {
  if (!result.ok()) {
    api::SetCondition("NodeResizeError", "True", "", result.message(), now,
                      status->mutable_conditions());
    if (IsExpansionInfeasible(result)) {
      (*status->mutable_allocated_resource_statuses())["storage"] = "NodeResizeInfeasible";
    }
    return;
  }
  (*status->mutable_capacity())["storage"] = size.ToProto();
  status->mutable_allocated_resource_statuses()->erase("storage");
  for (const char* type :
       {"Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError"}) {
    api::RemoveCondition(type, status->mutable_conditions());
  }
}

}  // namespace skiff::node
