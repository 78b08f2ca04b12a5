// Finds the process that has a port of the host, for the event about a conflict.
//
// Threads: any. It reads /proc, which takes milliseconds.
#pragma once

#include <string>

#include "network/kernel/namespace.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

// Returns "NAME (pid N)", or an empty string if the process cannot be found.
std::string ProcessWithPort(const NetworkNamespace& host, const Frontend& frontend);

}  // namespace skiff::network
