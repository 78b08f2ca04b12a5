// Network namespaces and TCP measurements for the benchmarks of the data plane. No namespace has a
// route out of the machine.
//
// Threads: the benchmark's.
#pragma once

#include <cstdint>
#include <string>

#include "network/kernel/namespace.h"

namespace skiff::bench {

// Moves the calling thread, and the threads and processes that it starts later, into a new network
// namespace that has only loopback.
absl::Status IsolateNetwork();
absl::StatusOr<network::NetworkNamespace> NewNamespace();
// The path by which `ip` finds the namespace.
std::string PathOf(const network::NetworkNamespace& space);
// Runs a shell script in the namespace.
absl::Status RunIn(const network::NetworkNamespace& space, const std::string& script);

// A non-blocking listener on all addresses of the family.
absl::StatusOr<UniqueFd> ListenIn(const network::NetworkNamespace& space, IpFamily family,
                                  uint16_t port);
// A blocking connection from the calling thread's namespace. Closing it sends a reset, so that no
// port stays in TIME_WAIT.
absl::StatusOr<UniqueFd> ConnectTo(const Ip& address, uint16_t port);
// Takes a connection that is waiting at the listener. Invalid if there is none.
UniqueFd AcceptWaiting(const UniqueFd& listener);

}  // namespace skiff::bench
