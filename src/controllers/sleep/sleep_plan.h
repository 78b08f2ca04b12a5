// Decides when workloads go to sleep and wake up. Services with an idle time and the Deployments
// and StatefulSets that they select form groups, and a group sleeps as a whole.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "api/service_sleep.h"
#include "controllers/plan.h"

namespace skiff::controllers {

struct SleepObserved {
  struct Service {
    api::ObjectPtr object;
    std::vector<api::ObjectPtr> slices;
    bool busy = false;       // On any ready node.
    bool confirmed = false;  // All ready nodes have confirmed the phase kIdle at this revision.
  };
  std::vector<Service> services;  // Not empty. Each is one for which SleepObstacle is empty.
  std::vector<api::ObjectPtr> workloads;
  uint64_t slices_revision = 0;  // Of the informer.
  bool has_pod_network = true;   // Whether any node could hold a connection.
  std::string node_problem;      // If not empty, why the nodes' reports are incomplete.
  absl::Time now;
};

// A new leader starts with an empty memory, and so waits for one more idle time.
struct SleepMemory {
  enum class State : uint8_t { kUnknown, kStarting, kRunning, kAsleep };
  State state = State::kUnknown;
  absl::Time since;
  // Since when there has been neither a connection nor a change of the workloads' specs.
  absl::Time quiet_since = absl::InfiniteFuture();
  int64_t generations = 0;
};

// Returns why a Service with an idle time cannot sleep, or the empty string.
std::string SleepObstacle(const corev1::Service& service);
// `workload` is a Deployment or a StatefulSet.
const corev1::PodTemplateSpec& PodTemplateOfWorkload(const api::Object& workload);
bool SelectsWorkload(const corev1::Service& service, const api::Object& workload);

Plan PlanSleep(const SleepObserved& observed, SleepMemory* memory);
// For a Service that is in no group: it has an obstacle, or no idle time any more.
Plan PlanUngroupedService(const api::ObjectPtr& service, absl::Time now);
// For a workload that is in no group: wakes it, and removes the controller's annotations.
Plan PlanUngroupedWorkload(const api::Object& workload);

}  // namespace skiff::controllers
