// Decides what happens to a request, from its head and the route table.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>

#include "network/ingress/route_table.h"

namespace skiff::network::ingress {

inline constexpr absl::string_view kAcmeChallengePath = "/.well-known/acme-challenge/";

struct Authority {
  absl::string_view host;
  absl::string_view port;
};
Authority SplitAuthority(absl::string_view text);
// Returns the host as Request has it. The result may refer to `storage`.
absl::string_view HostOfAuthority(absl::string_view authority, std::string* storage);

// Returns the path as routes are matched against it: decoded, without empty and dot segments, as a
// back end may read it. Returns nothing for a broken escape, a zero byte, or a ".." above the root.
std::optional<std::string> NormalizePath(absl::string_view path, bool* had_dot_segments);

struct Routing {
  const Route* route = nullptr;  // Not null if `status` is 0.
  int status = 0;                // If not 0, the proxy responds itself, with the next two.
  absl::string_view text;
  std::string location;
  std::string target;  // For the back end, if it differs from the request's.
  bool needs_authentication = false;
};

Routing RouteRequest(const RouteTable& table, const Request& request);

}  // namespace skiff::network::ingress
