// The node's part in expanding a claim, as the claim's status records it. Pure.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "api/object.h"
#include "api/quantity.h"

namespace skiff::node {

// Returns whether the volume has grown and a node must now expand its file system.
bool AwaitsNodeExpansion(const corev1::PersistentVolumeClaim& claim);

// Returns whether another node has completed an expansion that this node, whose mount has
// `mounted_bytes`, must repeat.
bool WasExpandedElsewhere(const corev1::PersistentVolumeClaim& claim, int64_t mounted_bytes);

int64_t ClaimCapacityBytes(const corev1::PersistentVolumeClaim& claim);

// Returns whether a retry with the same size cannot succeed.
bool IsExpansionInfeasible(const absl::Status& result);

// Records the result of an expansion to `size`. An error that a retry cannot cure makes the
// expansion infeasible, which lets the user request a smaller size.
void RecordExpansion(const absl::Status& result, const api::Quantity& size, absl::Time now,
                     corev1::PersistentVolumeClaimStatus* status);

}  // namespace skiff::node
