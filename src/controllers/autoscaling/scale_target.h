// Finds the object that a HorizontalPodAutoscaler scales, of any kind with a scale subresource.
//
// Threads: the control loop.
#pragma once

#include "controllers/autoscaling/autoscaler.h"
#include "controllers/runner.h"

namespace skiff::controllers {

// kNotFound: the kind or the object does not exist. kFailedPrecondition: the kind has no scale.
absl::StatusOr<ScaleTarget> FindScaleTarget(const api::Object& autoscaler, InformerSet* informers);

// Returns the resource of a reference, in any version of its group; null if there is none.
const api::ResourceInfo* ReferencedResource(
    const autoscalingv2::CrossVersionObjectReference& reference, const InformerSet& informers);

}  // namespace skiff::controllers
