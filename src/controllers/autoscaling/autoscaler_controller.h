// The HorizontalPodAutoscaler controller. It fetches an autoscaler's metrics every 15 seconds, and
// at once when its spec changes, its target appears or one of its metrics is published; then it
// carries out the decision of autoscaler.h.
//
// Threads: as Reconciler.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeHorizontalPodAutoscaler(const ControllerContext& context);

}  // namespace skiff::controllers
