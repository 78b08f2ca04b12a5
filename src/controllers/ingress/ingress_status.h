// The Ingress status controller. Every node runs the reverse proxy, so an Ingress that the built-in
// controller serves gets the addresses of the ready nodes. It leaves other Ingresses alone.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeIngressStatusController(const ControllerContext& context);

}  // namespace skiff::controllers
