// Copies of a pod's record, for probes and measurements that run outside the node's loop.
#pragma once

#include <memory>
#include <string>

#include "api/object.h"
#include "api/types.h"
#include "base/clock.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Where the container is.
struct HandlerTarget {
  corev1::Container container;  // Names its ports.
  std::string pod_ip;
  std::string pod_uid;
  runtime::Runtime* runtime = nullptr;
  const Clock* clock = nullptr;
  bool host_network = false;
  std::string handler;  // Which probe or hook this is, as Runtime::SimulateHandler names them.
  int64_t shim_pid = 0;
  bool no_network = false;  // `pod_ip` is the loopback address in the pod's network namespace.
};

class PodRules;

struct SampledPod {
  api::ObjectPtr object;
  runtime::Runtime* runtime = nullptr;
  runtime::PodState state;
  std::shared_ptr<const PodRules> rules;  // Optional.
};

}  // namespace skiff::node
