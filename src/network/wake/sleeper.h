// What a node knows of one Service in a phase for which api::HoldsConnections is true.
//
// Threads: any; a plain value.
#pragma once

#include <string>
#include <vector>

#include "api/service_sleep.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

struct Sleeper {
  // `all_slices` are the Service's EndpointSlices.
  static Sleeper Of(api::ObjectPtr service, const std::vector<api::ObjectPtr>& all_slices);

  const corev1::ServiceSpec& spec() const { return object->As<corev1::Service>().spec(); }
  // Returns the ready endpoints of a port that do not terminate.
  std::vector<Backend> Backends(const corev1::ServicePort& port, const NodeLayout& node,
                                bool only_local) const;
  // Whether the address is that of an endpoint in any state.
  bool HasEndpointAt(const Ip& address) const;

  api::ObjectPtr object;
  api::SleepPhase phase = api::SleepPhase::kNone;
  api::SleepSettings settings;
  std::vector<api::ObjectPtr> slices;  // Without those from before the last sleep.
};

}  // namespace skiff::network
