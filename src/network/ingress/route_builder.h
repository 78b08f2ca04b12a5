// Turns Ingresses, Services, EndpointSlices and Secrets into a route table.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "network/ingress/annotations.h"
#include "network/ingress/route_table.h"
#include "network/wake/service_gate.h"

namespace skiff::network::ingress {

// The keys of all maps are "NAMESPACE/NAME".
using ObjectsByKey = std::map<std::string, api::ObjectPtr>;
using Certificates = std::map<std::string, absl::StatusOr<std::shared_ptr<const TlsContext>>>;

struct RouteInputs {
  const ObjectsByKey& services;
  const ObjectsByKey& slices;
  const Certificates& certificates;  // A Secret that it lacks is not known yet.
  ObjectsByKey password_secrets;
  std::string cluster_domain;
  bool exclusive_hosts = false;
  GateFinder gate_of = nullptr;  // If null, no Service sleeps.
};

struct BuiltRoutes {
  std::shared_ptr<RouteTable> table = std::make_shared<RouteTable>();
  std::vector<Problem> problems;
  std::set<std::string> services;  // Those that the table depends on, existing or not.
};

// `ingresses` are those that are served. Where two have the same rule, the older one wins.
BuiltRoutes BuildRoutes(std::vector<api::ObjectPtr> ingresses, const RouteInputs& inputs);

// Returns the key of the Service to which an EndpointSlice belongs.
std::string ServiceKeyOfSlice(const api::Object& slice);

}  // namespace skiff::network::ingress
