#include "network/ingress/endpoint_choice.h"

#include <re2/re2.h>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/fnv1a.h"
#include "base/percent_encode.h"

namespace skiff::network::ingress {
namespace {

// The same on all nodes, so that a client may reach any of them.
uint64_t EndpointHash(uint64_t salt, const Endpoint& endpoint) {
  uint64_t address = static_cast<uint32_t>(endpoint.address);
  if (!IsMappedIpv4(endpoint.address)) {
    const uint64_t prefix = Rng(absl::Uint128High64(endpoint.address)).Next();
    address = Rng(prefix ^ absl::Uint128Low64(endpoint.address)).Next();
  }
  return Rng(salt ^ (address << 16 | endpoint.port)).Next();
}

std::string AffinityCookieOf(const EndpointGroup& group, const Endpoint& endpoint) {
  return absl::StrCat(absl::Hex(EndpointHash(group.salt, endpoint), absl::kZeroPad16));
}

bool GoesToCanary(const CanaryRule& rule, const Fields& fields, Rng* rng) {
  const absl::string_view value = FieldValue(fields, rule.field);
  if (!rule.field_value.empty()) {
    if (value == rule.field_value) return true;
  } else if (rule.field_pattern != nullptr) {
    if (!value.empty() && re2::RE2::PartialMatch(std::string(value), *rule.field_pattern)) {
      return true;
    }
  } else if (value == "always" || value == "never") {
    return value == "always";
  }
  const absl::string_view cookie = rule.cookie.empty() ? "" : CookieValue(fields, rule.cookie);
  if (cookie == "always" || cookie == "never") return cookie == "always";
  return rng->Below(rule.total_weight) < rule.weight;
}

}  // namespace

bool EndpointChoice::FollowCookie(const Route& route) {
  for (const auto& group : {route.backend, route.canary ? route.canary->backend : nullptr}) {
    for (uint32_t i = 0; group != nullptr && i < group->endpoints.size(); ++i) {
      if (AffinityCookieOf(*group, group->endpoints[i]) != cookie_value_) continue;
      group_ = group;
      turn_ = i;
      return true;
    }
  }
  return false;
}

void EndpointChoice::Choose(const Route& route, const Request& request, Rng* rng) {
  const RoutePolicy& policy = *route.policy;
  if (const std::optional<CookieAffinity>& cookie = policy.affinity) {
    cookie_name_ = cookie->name;
    cookie_value_ = std::string(CookieValue(request.head.fields, cookie->name));
    const std::string own_path = route.regex != nullptr || route.path.empty()
                                     ? "/"
                                     : PercentEncode(route.path, "/-._~!$&'()*+,=:@");
    cookie_attributes_ =
        absl::StrCat("; Path=", cookie->path.empty() ? own_path : cookie->path, cookie->attributes,
                     cookie->secure || request.client.https ? "; Secure" : "", "; HttpOnly");
    if (!cookie_value_.empty() && FollowCookie(route)) return;
  }
  const Canary* const canary = route.canary.get();
  const bool to_canary = canary != nullptr &&
                         (!canary->backend->endpoints.empty() || canary->backend->wakes) &&
                         GoesToCanary(canary->rule, request.head.fields, rng);
  group_ = to_canary ? canary->backend : route.backend;
  const std::vector<Endpoint>& endpoints = group_->endpoints;
  if (endpoints.size() <= 1) return;
  if (policy.hash_key.empty()) {
    turn_ = group_->next.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  // Rendezvous hashing: a change of endpoints moves only the keys of those that come or go.
  const uint64_t key = Fnv1a(policy.hash_key.Expand(request));
  const auto by_hash = [key](const Endpoint& a, const Endpoint& b) {
    return EndpointHash(key, a) < EndpointHash(key, b);
  };
  turn_ = static_cast<uint32_t>(absl::c_max_element(endpoints, by_hash) - endpoints.begin());
}

void EndpointChoice::SetGroup(std::shared_ptr<const EndpointGroup> group) {
  if (group == group_) return;
  group_ = std::move(group);
  turn_ = group_->next;
}

Endpoint EndpointChoice::Next() {
  return last_ = group_->endpoints[turn_++ % group_->endpoints.size()];
}

std::string EndpointChoice::NewCookie() const {
  if (cookie_name_.empty()) return "";
  const std::string value = AffinityCookieOf(*group_, last_);
  return value == cookie_value_ ? "" : absl::StrCat(cookie_name_, "=", value, cookie_attributes_);
}

}  // namespace skiff::network::ingress
