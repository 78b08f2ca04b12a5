#include "network/ingress/request_routing.h"

#include <re2/re2.h>

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/percent_encode.h"
#include "http/parser.h"
#include "network/ingress/forwarded_head.h"
#include "network/ingress/response_editor.h"

namespace skiff::network::ingress {
namespace {

constexpr char kPlainInPath[] = "/-._~!$&'()*+,;=:@";
constexpr char kPlainInQuery[] = "/-._~:@";
constexpr int kRewriteGroups = 10;

// The authority goes into Host, X-Forwarded-Host and Location.
bool IsValidAuthority(const Authority& authority) {
  absl::string_view host = authority.host;
  const bool ipv6 = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (ipv6) host = host.substr(1, host.size() - 2);
  const auto in_host = [ipv6](char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || (ipv6 && c == ':');
  };
  return host.size() <= 255 && std::all_of(host.begin(), host.end(), in_host) &&
         authority.port.size() <= 5 &&
         std::all_of(authority.port.begin(), authority.port.end(), absl::ascii_isdigit);
}

bool IsValidTarget(absl::string_view target) {
  return absl::StartsWith(target, "/") && std::none_of(target.begin(), target.end(), [](char c) {
           return static_cast<uint8_t>(c) <= ' ' || c == 0x7f || c == '#';
         });
}

bool IsNormalPath(absl::string_view path) {
  char before = 0;
  for (const char c : path) {
    if (c == '%' || (before == '/' && (c == '/' || c == '.'))) return false;
    before = c;
  }
  return true;
}

bool IsAbsoluteUrl(absl::string_view text) {
  return absl::StartsWith(text, "http://") || absl::StartsWith(text, "https://");
}

// The groups are parts of the decoded path, so they are encoded again.
std::string RewriteTarget(const Route& route, absl::string_view path, absl::string_view query) {
  re2::StringPiece groups[kRewriteGroups];
  if (route.regex != nullptr) {
    route.regex->Match({path.data(), path.size()}, 0, path.size(), re2::RE2::ANCHOR_START, groups,
                       std::min(kRewriteGroups, route.regex->NumberOfCapturingGroups() + 1));
  }
  const std::string& pattern = route.policy->rewrite_target;
  std::string target;
  bool in_query = false;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '$' && absl::ascii_isdigit(pattern[i + 1])) {
      const re2::StringPiece group = groups[pattern[++i] - '0'];
      target +=
          PercentEncode({group.data(), group.size()}, in_query ? kPlainInQuery : kPlainInPath);
    } else {
      in_query |= pattern[i] == '?';
      target.push_back(pattern[i]);
    }
  }
  if (!absl::StartsWith(target, "/") && !IsAbsoluteUrl(pattern)) target.insert(0, "/");
  if (in_query && !query.empty()) return absl::StrCat(target, "&", query.substr(1));
  return absl::StrCat(target, query);
}

// Whether a group has produced a dot segment, as "/files../x" does with "/files(.*)" and "/a/$1".
bool LeavesItsDirectory(absl::string_view target) {
  bool dots = false;
  return !NormalizePath(target.substr(0, target.find('?')), &dots) || dots;
}

Routing LocalResponse(int status, absl::string_view text) {
  return {.status = status, .text = text};
}

Routing LocalRedirect(int status, std::string location) {
  return {
      .status = status, .text = "the resource is at another URL", .location = std::move(location)};
}

bool NeedsHttps(const RouteTable& table, const RoutePolicy& policy, const Request& request) {
  const absl::string_view target = request.head.target;
  // An ACME HTTP-01 challenge comes before there is a certificate.
  return !request.client.https && !request.host.empty() &&
         (policy.redirect_always ||
          (policy.redirect_with_certificate && table.HasTls(request.host))) &&
         !(absl::StartsWith(target, kAcmeChallengePath) &&
           IsNormalPath(target.substr(kAcmeChallengePath.size() - 1)));
}

// Returns a status if the route's policy does not let the request pass.
Routing ApplyPolicy(const RouteTable& table, const RoutePolicy& policy, const Request& request) {
  const Head& head = request.head;
  const Client& client = request.client;
  if (policy.closed) {
    return LocalResponse(503, "this route is not served; see its Ingress's events");
  }
  const bool listed =
      policy.allowed_sources && AnyRangeContains(*policy.allowed_sources, client.ip);
  const bool may_log_in = policy.satisfy_any && policy.authenticates();
  if (AnyRangeContains(policy.denied_sources, client.ip) ||
      (policy.allowed_sources && !listed && !may_log_in)) {
    return LocalResponse(403, "this address is not allowed");
  }
  if (NeedsHttps(table, policy, request)) {
    // A load balancer in front has ports of its own.
    const bool usual_port = table.https_port == 443 || client.behind_proxy;
    const std::string port = usual_port ? "" : absl::StrCat(":", table.https_port);
    return LocalRedirect(308, absl::StrCat("https://", request.host, port, head.target));
  }
  if (policy.cors && head.method == "OPTIONS" && !AllowedOrigin(*policy.cors, head).empty()) {
    return LocalResponse(204, "");
  }
  if (policy.redirect) {
    return LocalRedirect(policy.redirect->status, policy.redirect->location.Expand(request));
  }
  if (policy.limits.body_bytes != 0 && head.length > policy.limits.body_bytes) {
    return LocalResponse(413, "the request body is too large");
  }
  return {.needs_authentication = policy.authenticates() && !(policy.satisfy_any && listed)};
}

}  // namespace

Authority SplitAuthority(absl::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == absl::string_view::npos || text.back() == ']') return {text, {}};
  return {text.substr(0, colon), text.substr(colon + 1)};
}

absl::string_view HostOfAuthority(absl::string_view authority, std::string* storage) {
  const absl::string_view host = absl::StripSuffix(SplitAuthority(authority).host, ".");
  if (std::none_of(host.begin(), host.end(), absl::ascii_isupper)) return host;
  return *storage = absl::AsciiStrToLower(host);
}

std::optional<std::string> NormalizePath(absl::string_view path, bool* had_dot_segments) {
  std::string decoded;
  if (!http::PercentDecode(path, /*plus_is_space=*/false, &decoded)) return std::nullopt;
  std::vector<absl::string_view> segments;
  bool is_directory = false;
  for (const absl::string_view segment : absl::StrSplit(decoded, '/')) {
    const bool dots = segment == "." || segment == "..";
    *had_dot_segments |= dots;
    is_directory = dots || segment.empty();
    if (!is_directory) segments.push_back(segment);
    if (segment != "..") continue;
    if (segments.empty()) return std::nullopt;
    segments.pop_back();
  }
  return absl::StrCat("/", absl::StrJoin(segments, "/"),
                      is_directory && !segments.empty() ? "/" : "");
}

Routing RouteRequest(const RouteTable& table, const Request& request) {
  const Head& head = request.head;
  if (!IsValidAuthority(SplitAuthority(head.authority)) ||
      !IsValidAuthority(SplitAuthority(request.client.forwarded_host))) {
    return LocalResponse(400, "the host is malformed");
  }
  if (!IsValidTarget(head.target) || head.method == "CONNECT") {
    return LocalResponse(400, "the request target is malformed");
  }
  if (CameFromThisProxy(request)) {
    return LocalResponse(508, "an endpoint of the Service is the Ingress proxy itself");
  }
  absl::string_view path = head.target.substr(0, head.target.find('?'));
  const absl::string_view query = head.target.substr(path.size());
  std::optional<std::string> normalized;
  bool dots = false;
  if (!IsNormalPath(path)) {
    normalized = NormalizePath(path, &dots);
    if (!normalized) return LocalResponse(400, "the path is malformed");
    path = *normalized;
  }

  const Route* const route = table.Find(request.host, path);
  if (route == nullptr) return LocalResponse(404, "no Ingress has a rule for this host and path");
  Routing routing = ApplyPolicy(table, *route->policy, request);
  routing.route = route;
  if (routing.status != 0) return routing;
  if (!route->policy->rewrite_target.empty()) {
    routing.target = RewriteTarget(*route, path, query);
    if (IsAbsoluteUrl(routing.target)) return LocalRedirect(302, routing.target);
    if (LeavesItsDirectory(routing.target)) return LocalResponse(400, "the path is malformed");
  } else if (dots) {
    // The back end must not resolve the segments in another way than the route was chosen.
    routing.target = absl::StrCat(PercentEncode(path, kPlainInPath), query);
  }
  return routing;
}

}  // namespace skiff::network::ingress
