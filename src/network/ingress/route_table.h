// Where requests go. The table knows nothing about Ingress objects, and is immutable once built:
// a change replaces it, and requests under way keep the back end that they have.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "base/ipv4.h"
#include "base/tls.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace skiff::network::ingress {

struct BackendProtocol {
  bool http2 = false;
  bool tls = false;
  auto operator<=>(const BackendProtocol&) const = default;
};

struct Endpoint {
  uint32_t address = 0;
  uint16_t port = 0;
  auto operator<=>(const Endpoint&) const = default;
};

struct EndpointGroup {
  std::vector<Endpoint> endpoints;
  BackendProtocol protocol;
  mutable std::atomic<uint32_t> next = 0;  // For round robin.
};

struct RouteLimits {
  uint64_t body_bytes = 0;  // 0: no limit.
  // The last two are the longest pauses, not the time for a whole message.
  uint32_t connect_ms = 5'000;
  uint32_t read_ms = 3'600'000;
  uint32_t send_ms = 3'600'000;
};

// What all routes of one Ingress have in common.
struct RoutePolicy {
  RouteLimits limits;
  bool closed = false;  // It asks for an access restriction that the proxy cannot apply.
  bool redirect_with_certificate = false;
  bool redirect_always = false;
  std::optional<std::vector<Subnet>> allowed_sources;
  std::vector<Subnet> denied_sources;
  std::string rewrite_target;  // Percent-encoded, with $1 to $9. Empty: none.

  bool Admits(uint32_t source) const;
  bool restricts_access() const { return closed || allowed_sources || !denied_sources.empty(); }
};

struct Route {
  enum class Match : uint8_t { kExact, kPrefix, kRegex };
  Match match = Match::kPrefix;
  std::string path;  // Decoded. A prefix has no slash at its end.
  std::shared_ptr<const re2::RE2> regex;
  std::shared_ptr<const RoutePolicy> policy;
  std::shared_ptr<const EndpointGroup> backend;

  bool Matches(absl::string_view decoded_path) const;
};

struct VirtualHost {
  std::vector<Route> routes;  // The first that matches is taken.
  std::optional<Route> fallback;
};

// In both maps a key is a host name, "*.DOMAIN" for any one label, or "" for every other name.
struct RouteTable {
  absl::flat_hash_map<std::string, VirtualHost> hosts;
  // Null for a name that has TLS but no usable Secret.
  absl::flat_hash_map<std::string, std::shared_ptr<const TlsContext>> certificates;
  uint16_t https_port = 443;

  // `host` is in lower case and has no port. Both return null if there is none.
  const Route* Find(absl::string_view host, absl::string_view decoded_path) const;
  const TlsContext* CertificateFor(absl::string_view host) const;
  bool HasTls(absl::string_view host) const;
};

}  // namespace skiff::network::ingress
