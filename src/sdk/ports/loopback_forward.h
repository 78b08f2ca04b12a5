// PortForward: a listener on 127.0.0.1 whose connections are relayed byte for byte.
//
// Threads: any. One thread accepts, and each connection has another. The destructor joins them.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "base/ip_address.h"
#include "base/unique_fd.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// `connect` returns the stream socket for one connection, on that connection's thread.
// kAlreadyExists: `local_port` is in use. kResourceExhausted: there is no thread or descriptor.
absl::StatusOr<std::unique_ptr<PortForward>> ForwardFromLoopback(
    uint16_t local_port, std::function<absl::StatusOr<UniqueFd>()> connect);
// The same on any address of the machine.
absl::StatusOr<std::unique_ptr<PortForward>> ForwardFromAddress(
    const Ip& address, uint16_t local_port, std::function<absl::StatusOr<UniqueFd>()> connect);

}  // namespace skiff::sdk
