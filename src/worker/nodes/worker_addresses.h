// The addresses that a worker is started with.
//
// Threads: any. Resolving a host name blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace skiff::worker {

// Returns "HOST:PORT" for "https://HOST[:PORT]" or "HOST[:PORT]"; the default port is 6443.
// kInvalidArgument.
absl::StatusOr<std::string> ServerAddressOf(const std::string& url);

// Returns an address of the host in "HOST:PORT", in the preferred family if the host has one.
// kUnavailable: it has none.
absl::StatusOr<std::string> ResolveServerIp(const std::string& address, bool prefer_ipv6 = false);

// Returns the source address that the routing table chooses for the server. Sends no packet. The
// result has the family of the address `like`; if that is empty, IPv4 is preferred.
absl::StatusOr<std::string> LocalIpTowards(const std::string& address,
                                           const std::string& like = "");

// Whether `ip` is an IP address of this machine.
bool IsLocalIp(const std::string& ip);

// The host name in lower case, without its domain.
std::string ShortHostName();

}  // namespace skiff::worker
