// Decides what happens to a request, from its head and the route table.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>

#include "network/ingress/route_table.h"
#include "network/ingress/stream.h"

namespace skiff::network::ingress {

// Returns the path as routes are matched against it: decoded, without empty and dot segments, as a
// back end may read it. Returns nothing for a broken escape, a zero byte, or a ".." above the root.
std::optional<std::string> NormalizePath(absl::string_view path, bool* had_dot_segments);

struct Routing {
  const Route* route = nullptr;  // Null: the proxy responds itself, with the next three.
  int status = 0;
  absl::string_view text;
  std::string location;
  std::string target;  // For the back end, if it differs from the request's.
};

Routing RouteRequest(const RouteTable& table, const Peer& peer, const Head& request);

// The head that a back end gets, with X-Forwarded-* fields. It owns its text, so that it can be
// sent again to another endpoint.
class ForwardedHead {
 public:
  ForwardedHead() = default;
  ForwardedHead(const ForwardedHead&) = delete;
  ForwardedHead& operator=(const ForwardedHead&) = delete;

  // Call it once. `target` is as in Routing.
  void Assign(const Head& request, const Peer& peer, absl::string_view target);
  const Head& head() const { return head_; }

 private:
  absl::string_view Keep(absl::string_view text);
  void JoinCookies(const Fields& fields);

  std::string text_;
  size_t used_ = 0;
  Head head_;
};

}  // namespace skiff::network::ingress
