// Addresses to sockets that are bound there.
//
//   SKIFF_ASSIGN_OR_RETURN(Bound bound, Bind("127.0.0.1:0"));
//   listener.ListenOn(std::move(bound.socket));
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"

namespace skiff::http {

struct Bound {
  UniqueFd socket;      // For a Listener.
  std::string address;  // That clients can reach it at, with the port.
};

// "127.0.0.1:6443", "[::1]:0", ":8080" (all addresses); port 0 takes a free one; or "unix:PATH", a
// socket that only this user may open (what is left there of a dead one goes). kInvalidArgument,
// kAlreadyExists (the address is in use), kPermissionDenied: naming the address.
absl::StatusOr<Bound> Bind(const std::string& address);

}  // namespace skiff::http
