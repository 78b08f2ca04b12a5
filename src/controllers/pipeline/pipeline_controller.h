// The pipeline controller. It starts or fails the Jobs that take the outputs of other Jobs;
// pipeline_plan.h decides how.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeJobPipelineController(const ControllerContext& context);

}  // namespace skiff::controllers
