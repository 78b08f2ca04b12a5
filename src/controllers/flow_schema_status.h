// Keeps the Dangling condition of FlowSchemas: whether the priority level that one names is
// missing.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeFlowSchemaStatusController(const ControllerContext& context);

}  // namespace skiff::controllers
