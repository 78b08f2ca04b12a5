// A container's memberships in networks, as its pod's labels and annotations hold them.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "docker/containers/container.h"
#include "docker/http/json.h"

namespace skiff::docker {

struct Endpoint {
  std::string network_id;
  std::string network_name;
  std::vector<std::string> aliases;
  std::vector<std::string> links;  // Each "CONTAINER" or "CONTAINER:ALIAS".
  StringMap driver_options = {};   // Only keys that mean nothing to Docker's bridge driver either.
};

// Reads the API's EndpointSettings. Its errors go to `settings`.
Endpoint ReadEndpointSettings(Settings* settings);

// Returns the container and the alias. It also accepts the form "/CONTAINER:/OWNER/ALIAS".
std::pair<std::string, std::string> SplitLink(const std::string& link);

// The names under which the other containers of a user-defined network find the container.
std::vector<std::string> DnsNamesOf(const ContainerRecord& container, const Endpoint& endpoint);

std::vector<Endpoint> EndpointsOf(const metav1::ObjectMeta& pod);
// Also sets the labels that policies select, and the names in cluster DNS.
void SetEndpoints(const ContainerRecord& container, const std::vector<Endpoint>& endpoints,
                  metav1::ObjectMeta* pod);

}  // namespace skiff::docker
