// What the annotations of an Ingress ask of its routes. All of it is immutable once built.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ip_address.h"
#include "network/ingress/client_identity.h"
#include "network/ingress/text_template.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace skiff::network {
class ServiceGate;
}  // namespace skiff::network

namespace skiff::network::ingress {

struct BackendProtocol {
  bool http2 = false;
  bool tls = false;
  auto operator<=>(const BackendProtocol&) const = default;
};

struct Endpoint {
  ClientIp address = 0;
  uint16_t port = 0;

  bool operator==(const Endpoint&) const = default;
  bool operator<(const Endpoint& other) const {
    return address != other.address ? address < other.address : port < other.port;
  }
  Ip ip() const { return {IsMappedIpv4(address) ? IpFamily::kIpv4 : IpFamily::kIpv6, address}; }
};

struct EndpointGroup {
  std::vector<Endpoint> endpoints;
  BackendProtocol protocol;
  uint64_t salt = 0;                       // The same on all nodes, and different for each Service.
  mutable std::atomic<uint32_t> next = 0;  // For round robin.
  // For a Service with an idle time. Requests then take their endpoints from an EndpointWait.
  std::shared_ptr<ServiceGate> gate;
  std::string port_name;
  bool wakes = false;  // A request would wait for an endpoint instead of failing.
};

struct RouteLimits {
  uint64_t body_bytes = 0;  // 0: no limit.
  // The last two are the longest pauses, not the time for a whole message.
  uint32_t connect_ms = 5'000;
  uint32_t read_ms = 3'600'000;
  uint32_t send_ms = 3'600'000;
};

// For each client address. 0: no limit.
struct RateLimits {
  uint32_t per_second = 0;
  uint32_t per_minute = 0;
  uint32_t concurrent = 0;
  uint32_t burst_multiplier = 5;
  std::vector<ClientRange> exempt;

  bool any() const { return per_second != 0 || per_minute != 0 || concurrent != 0; }
};

// Replaces the fields of that name, or removes them if the value is empty.
struct FieldEdit {
  std::string name;
  TextTemplate value;
  bool adds = false;          // It keeps the fields that are there.
  bool success_only = false;  // It applies to responses with a status below 400.
};

struct Replacement {
  std::string from;  // Empty: there is no replacement.
  TextTemplate to;
};

struct Redirect {
  int status = 0;
  TextTemplate location;
};

struct Cors {
  std::vector<std::string> origins;  // "*", or an origin whose first label may be "*".
  OwnedFields fields;                // All but Access-Control-Allow-Origin.
};

struct CookieAffinity {
  std::string name;
  std::string path;        // Empty: the route's.
  std::string attributes;  // Each begins with "; ".
  bool secure = false;     // Also for clients without TLS.
};

struct BasicAuth {
  std::string challenge;                      // The value of WWW-Authenticate.
  std::map<std::string, std::string> hashes;  // By user.
};

struct ExternalAuth {
  enum class Server : uint8_t { kService, kOwnHost, kRemote };
  Server server = Server::kRemote;
  bool tls = false;
  std::string authority;                         // Empty for kOwnHost.
  std::shared_ptr<const EndpointGroup> service;  // For kService.
  TextTemplate target;
  std::string method = "GET";
  std::vector<FieldEdit> request_edits;
  std::vector<std::string> response_fields;  // Copied from its response to the request.
  TextTemplate sign_in;                      // Where a client goes after status 401.
  bool always_set_cookie = false;
};

// What the routes of one Ingress have in common.
struct RoutePolicy {
  std::string ingress;  // "NAMESPACE/NAME"
  RouteLimits limits;
  bool buffers_requests = false;  // A body of unknown length is read first, and sent with a length.

  bool closed = false;  // It asks for an access restriction that the proxy cannot apply.
  std::optional<std::vector<ClientRange>> allowed_sources;
  std::vector<ClientRange> denied_sources;
  RateLimits rates;
  std::optional<BasicAuth> basic_auth;
  std::optional<ExternalAuth> external_auth;
  bool satisfy_any = false;  // One of the allowed sources and the two authentications is enough.

  bool redirect_with_certificate = false;
  bool redirect_always = false;
  std::optional<Redirect> redirect;
  std::string rewrite_target;  // Percent-encoded, with $1 to $9. Empty: none.
  TextTemplate upstream_host;
  std::vector<FieldEdit> request_edits;

  std::optional<CookieAffinity> affinity;
  TextTemplate hash_key;

  std::optional<Cors> cors;
  std::vector<FieldEdit> response_edits;
  Replacement location;
  Replacement cookie_path;
  Replacement cookie_domain;

  bool authenticates() const { return basic_auth || external_auth; }
  bool restricts_access() const {
    return closed || allowed_sources || !denied_sources.empty() || authenticates();
  }
};

// Which requests of a route go to a second back end. The field has precedence, then the cookie.
struct CanaryRule {
  std::string field;
  std::string field_value;
  std::shared_ptr<const re2::RE2> field_pattern;
  std::string cookie;
  uint32_t weight = 0;
  uint32_t total_weight = 100;
};

}  // namespace skiff::network::ingress
