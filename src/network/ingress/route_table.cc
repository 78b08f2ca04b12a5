#include "network/ingress/route_table.h"

#include <re2/re2.h>

#include "absl/strings/match.h"
#include "api/ingress_hosts.h"

namespace skiff::network::ingress {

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

const VirtualHost* RouteTable::HostFor(absl::string_view host) const {
  auto found = hosts.find(host);
  if (found == hosts.end()) found = hosts.find(api::WildcardHostFor(host));
  if (found == hosts.end()) found = hosts.find("");
  return found == hosts.end() ? nullptr : &found->second;
}

const Route* RouteTable::Find(absl::string_view host, absl::string_view decoded_path) const {
  const VirtualHost* const own = HostFor(host);
  const auto find_among = [&](const std::vector<Route>& routes) -> const Route* {
    for (const Route& route : routes) {
      if (route.Matches(decoded_path) &&
          (own == nullptr || own->name_spaces.contains(route.name_space))) {
        return &route;
      }
    }
    return nullptr;
  };
  if (const Route* route = own == nullptr ? nullptr : find_among(own->routes)) return route;
  for (const std::string& key : {api::WildcardHostFor(host), std::string()}) {
    const auto found = hosts.find(key);
    if (found == hosts.end() || &found->second == own) continue;
    if (const Route* route = find_among(found->second.routes)) return route;
  }
  return find_among(last_resorts);
}

const HostCertificate* RouteTable::FindCertificate(absl::string_view host, bool usable) const {
  if (certificates.empty()) return nullptr;
  const VirtualHost* const own = HostFor(host);
  for (const std::string& key : {std::string(host), api::WildcardHostFor(host), std::string()}) {
    const auto found = certificates.find(key);
    if (found == certificates.end()) continue;
    for (const HostCertificate& one : found->second) {
      if (usable && one.context == nullptr) continue;
      if (own == nullptr || own->name_spaces.contains(one.name_space)) return &one;
    }
  }
  return nullptr;
}

const TlsContext* RouteTable::CertificateFor(absl::string_view host) const {
  const HostCertificate* const found = FindCertificate(host, /*usable=*/true);
  return found == nullptr ? nullptr : found->context.get();
}

bool RouteTable::HasTls(absl::string_view host) const {
  return FindCertificate(host, /*usable=*/false) != nullptr;
}

}  // namespace skiff::network::ingress
