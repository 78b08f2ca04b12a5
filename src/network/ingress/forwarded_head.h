// The head that a back end gets, with X-Forwarded-* fields. It owns its text, so that it can be
// sent again to another endpoint.
//
// Threads: one at a time.
#pragma once

#include <forward_list>
#include <string>
#include <vector>

#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

class ForwardedHead {
 public:
  ForwardedHead() = default;
  ForwardedHead(const ForwardedHead&) = delete;
  ForwardedHead& operator=(const ForwardedHead&) = delete;

  // Call it once, and first. `target` is as in Routing.
  void Assign(const Request& request, absl::string_view target);
  // Sets the host and the fields that the policy asks for, and removes those of authentication.
  void ApplyPolicy(const RoutePolicy& policy, const Request& request);
  void Edit(const std::vector<FieldEdit>& edits, const Request& request);
  void Add(std::string name, std::string value);
  void SetLength(uint64_t length) { head_.length = length; }
  const Head& head() const { return head_; }

 private:
  absl::string_view Keep(absl::string_view text);
  absl::string_view KeepLater(std::string text);
  void JoinCookies(const Fields& fields);
  void Remove(absl::string_view name);
  void CountHop();

  std::string text_;
  size_t used_ = 0;
  std::forward_list<std::string> later_texts_;
  Head head_;
  bool counted_hop_ = false;
};

// Whether a back end would take the field for the proxy's word, so that a client must not send it.
bool IsReservedField(const RoutePolicy& policy, absl::string_view name);

// Whether this proxy has already forwarded the request. That happens if an endpoint, such as a
// hostNetwork pod's, is the proxy's own port.
bool CameFromThisProxy(const Request& request);

}  // namespace skiff::network::ingress
