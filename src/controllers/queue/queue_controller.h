// The Job queue controller. It resumes suspended Jobs as their queue has room; client/job_queue.h
// decides which.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "client/job_queue.h"
#include "controllers/controller.h"

namespace skiff::controllers {

// Resumes the Jobs that may start. `definition` is the queue's ConfigMap.
Plan PlanAdmissions(const api::Object& definition, const client::JobQueue& queue);

std::unique_ptr<Reconciler> MakeJobQueueController(const ControllerContext& context);

}  // namespace skiff::controllers
