#include "network/ingress/route_table.h"

#include <re2/re2.h>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::network::ingress {
namespace {

// Returns "*.example.com" for "www.example.com", and a key that no table has for a single label.
std::string WildcardFor(absl::string_view host) {
  const size_t dot = host.find('.');
  return dot == 0 || dot == absl::string_view::npos ? "*" : absl::StrCat("*", host.substr(dot));
}

}  // namespace

bool RoutePolicy::Admits(uint32_t source) const {
  const auto has_source = [source](const Subnet& range) { return range.Contains(source); };
  return absl::c_none_of(denied_sources, has_source) &&
         (!allowed_sources || absl::c_any_of(*allowed_sources, has_source));
}

bool Route::Matches(absl::string_view decoded_path) const {
  if (match == Match::kExact) return decoded_path == path;
  if (match == Match::kPrefix) {
    if (!absl::StartsWith(decoded_path, path)) return false;
    const char next = decoded_path.size() == path.size() ? '/' : decoded_path[path.size()];
    // Servlet containers take "/admin;x" for "/admin".
    return next == '/' || (next == ';' && policy->restricts_access());
  }
  return regex->Match({decoded_path.data(), decoded_path.size()}, 0, decoded_path.size(),
                      re2::RE2::ANCHOR_START, nullptr, 0);
}

const Route* RouteTable::Find(absl::string_view host, absl::string_view decoded_path) const {
  const auto find_in = [&](absl::string_view key) -> const Route* {
    const auto found = hosts.find(key);
    if (found == hosts.end()) return nullptr;
    for (const Route& route : found->second.routes) {
      if (route.Matches(decoded_path)) return &route;
    }
    const std::optional<Route>& fallback = found->second.fallback;
    return fallback ? &*fallback : nullptr;
  };
  if (const Route* route = find_in(host)) return route;
  if (const Route* route = find_in(WildcardFor(host))) return route;
  return find_in("");
}

const TlsContext* RouteTable::CertificateFor(absl::string_view host) const {
  for (const std::string& key : {std::string(host), WildcardFor(host), std::string()}) {
    const auto found = certificates.find(key);
    if (found != certificates.end() && found->second != nullptr) return found->second.get();
  }
  return nullptr;
}

bool RouteTable::HasTls(absl::string_view host) const {
  return certificates.contains(host) || certificates.contains(WildcardFor(host)) ||
         certificates.contains("");
}

}  // namespace skiff::network::ingress
