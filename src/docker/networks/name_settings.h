// Turns a container's settings for name lookups into fields of its pod.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "docker/containers/container.h"
#include "docker/http/json.h"

namespace skiff::docker {

// Reads Dns, DnsSearch, DnsOptions and ExtraHosts. Errors go to `host`. `needs_cluster_dns`: the
// container has peers with names, which other name servers would hide.
void ApplyNameSettings(Settings* host, bool needs_cluster_dns, corev1::Pod* pod);

// Adds the variables that describe a container linked on "bridge", such as ALIAS_PORT_80_TCP.
// The pod's own variables take precedence.
void AddLinkVariables(const std::string& owner_name, const std::string& alias,
                      const Container& linked, corev1::Pod* pod);

}  // namespace skiff::docker
