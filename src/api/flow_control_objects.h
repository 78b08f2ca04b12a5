// The suggested configuration of API Priority and Fairness, with Kubernetes' names and values.
// Unlike the mandatory objects (system_objects.h), an administrator may edit these.
//
// Threads: any.
#pragma once

#include <vector>

#include "api/types.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"

namespace skiff::api {

std::vector<flowcontrolv1::PriorityLevelConfiguration> SuggestedPriorityLevels();
std::vector<flowcontrolv1::FlowSchema> SuggestedFlowSchemas();

}  // namespace skiff::api
