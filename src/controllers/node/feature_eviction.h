// The node feature controller. A pod can be on a node that lacks one of its features
// (client/node_features.h) if the node was downgraded, or joined after the pod had named it. Such a
// pod gets a warning, and is deleted if it must not run without the feature.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeNodeFeatureController(const ControllerContext& context);

}  // namespace skiff::controllers
