// What IPv6 pods need from the host's kernel.
//
// Threads: any. Calls block on the kernel briefly and change nothing.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "network/kernel/namespace.h"

namespace skiff::network {

// Checks the calling thread's namespace. kFailedPrecondition says how to enable IPv6.
absl::Status CheckIpv6IsEnabled();

// A link with accept_ra=1 ignores router advertisements once forwarding is on, and the kernel then
// deletes the default routes that it has learned. Returns the accept_ra settings, as paths below
// /proc/sys/net/, that must be 2 before forwarding is turned on. Returns none if it is on already.
std::vector<std::string> AcceptRaSettingsToRaise(const NetworkNamespace& host);

}  // namespace skiff::network
