// Where requests go. The table knows nothing about Ingress objects, and is immutable once built:
// a change replaces it, and requests under way keep the back end that they have.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "base/ipv4.h"
#include "base/tls.h"
#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

struct Canary {
  CanaryRule rule;
  std::shared_ptr<const EndpointGroup> backend;
};

struct Route {
  enum class Match : uint8_t { kExact, kPrefix, kRegex };
  Match match = Match::kPrefix;
  std::string path;  // Decoded. A prefix has no slash at its end.
  std::shared_ptr<const re2::RE2> regex;
  std::string name_space;
  std::shared_ptr<const RoutePolicy> policy;
  std::shared_ptr<const EndpointGroup> backend;  // Null if the policy has a redirect.
  std::shared_ptr<const Canary> canary;

  bool Matches(absl::string_view decoded_path) const;
};

struct VirtualHost {
  // The namespaces that name the host. Only their routes and certificates apply to it.
  std::set<std::string> name_spaces;
  std::vector<Route> routes;  // The first that matches is taken; default back ends come last.
};

struct HostCertificate {
  std::string name_space;
  std::shared_ptr<const TlsContext> context;  // Null: there is no usable Secret.
};

// In both maps a key is a host name, "*.DOMAIN" for any one label, or "" for every other name.
struct RouteTable {
  absl::flat_hash_map<std::string, VirtualHost> hosts;
  std::vector<Route> last_resorts;  // For requests that no route of `hosts` matches.
  absl::flat_hash_map<std::string, std::vector<HostCertificate>> certificates;
  uint16_t https_port = 443;
  std::vector<ClientRange> trusted_proxies;

  // `host` is in lower case and has no port. All return null if there is none.
  const VirtualHost* HostFor(absl::string_view host) const;
  const Route* Find(absl::string_view host, absl::string_view decoded_path) const;
  const TlsContext* CertificateFor(absl::string_view host) const;
  bool HasTls(absl::string_view host) const;

 private:
  const HostCertificate* FindCertificate(absl::string_view host, bool usable) const;
};

}  // namespace skiff::network::ingress
