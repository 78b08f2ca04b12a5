// The endpoints that one request tries: after the canary rule, an affinity cookie or a hash, and
// otherwise in turn.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <string>

#include "base/rng.h"
#include "network/ingress/route_table.h"

namespace skiff::network::ingress {

class EndpointChoice {
 public:
  // Call it once, and first. The route has a back end.
  void Choose(const Route& route, const Request& request, Rng* rng);
  const std::shared_ptr<const EndpointGroup>& group() const { return group_; }
  // Continues with other endpoints of the same Service.
  void SetGroup(std::shared_ptr<const EndpointGroup> group);
  bool empty() const { return group_->endpoints.empty(); }
  BackendProtocol protocol() const { return group_->protocol; }
  // Returns the endpoint of the next attempt. The choice is not empty.
  Endpoint Next();
  // Returns the Set-Cookie value that binds the client to the last endpoint, or the empty string if
  // the route has no affinity or the client has that cookie.
  std::string NewCookie() const;

 private:
  bool FollowCookie(const Route& route);

  std::shared_ptr<const EndpointGroup> group_;
  uint32_t turn_ = 0;
  Endpoint last_;
  std::string cookie_name_;  // Empty: there is no affinity.
  std::string cookie_value_;
  std::string cookie_attributes_;
};

}  // namespace skiff::network::ingress
