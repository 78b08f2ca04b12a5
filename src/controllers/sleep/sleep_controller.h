// The only writer of the replica counts of workloads that sleep. It follows the nodes' activity
// reports; sleep_plan.h has its decisions.
//
// Threads: as Reconciler.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeServiceSleepController(const ControllerContext& context);

}  // namespace skiff::controllers
