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

namespace skiff::network::ingress {
namespace {

constexpr char kPlainInPath[] = "/-._~!$&'()*+,;=:@";
constexpr char kPlainInQuery[] = "/-._~:@";
constexpr int kRewriteGroups = 10;

struct Authority {
  absl::string_view host;
  absl::string_view port;
};

Authority SplitAuthority(absl::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == absl::string_view::npos || text.back() == ']') return {text, {}};
  return {text.substr(0, colon), text.substr(colon + 1)};
}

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
  if (!absl::StartsWith(target, "/")) target.insert(0, "/");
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

// Returns the response of the proxy if the route's policy does not let the request pass.
std::optional<Routing> ApplyPolicy(const RouteTable& table, const RoutePolicy& policy,
                                   const Peer& peer, absl::string_view host, const Head& request) {
  if (policy.closed)
    return LocalResponse(503, "this route is not served; see its Ingress's events");
  if (!policy.Admits(peer.ip)) return LocalResponse(403, "this address is not allowed");
  if (!peer.tls && !host.empty() &&
      (policy.redirect_always || (policy.redirect_with_certificate && table.HasTls(host))) &&
      // An ACME HTTP-01 challenge comes before there is a certificate.
      !(absl::StartsWith(request.target, "/.well-known/acme-challenge/") &&
        IsNormalPath(request.target.substr(sizeof "/.well-known/acme-challenge" - 1)))) {
    Routing redirect = LocalResponse(308, "use HTTPS");
    const std::string port = table.https_port == 443 ? "" : absl::StrCat(":", table.https_port);
    redirect.location = absl::StrCat("https://", host, port, request.target);
    return redirect;
  }
  if (policy.limits.body_bytes != 0 && request.length > policy.limits.body_bytes) {
    return LocalResponse(413, "the request body is too large");
  }
  return std::nullopt;
}

// Fields that a back end would take for the proxy's word. CGI reads '_' as '-', and Proxy as
// HTTP_PROXY.
bool IsProxyField(absl::string_view name) {
  const char first = absl::ascii_tolower(name[0]);
  if (first != 'x' && first != 'f' && first != 'p') return false;
  std::string plain = absl::AsciiStrToLower(name);
  std::replace(plain.begin(), plain.end(), '_', '-');
  for (const absl::string_view part : {"for", "host", "port", "proto", "scheme", "ssl"}) {
    if (absl::StartsWith(plain, "x-forwarded-") && plain.substr(12) == part) return true;
  }
  return plain == "x-real-ip" || plain == "forwarded" || plain == "proxy";
}

// Whether the request ends with the fields that ForwardedHead adds, and they name its own sender.
// That happens on the second lap if an endpoint, such as a hostNetwork pod's, is the proxy's port.
bool CameFromThisProxy(const Peer& peer, const Fields& fields) {
  constexpr size_t kAdded = 5;
  if (fields.size() < kAdded || fields.back().value != peer.address) return false;
  const Field* const added = &fields[fields.size() - kAdded];
  return absl::EqualsIgnoreCase(added[0].name, "x-forwarded-for") &&
         added[0].value == peer.address &&
         absl::EqualsIgnoreCase(added[2].name, "x-forwarded-port") &&
         absl::EqualsIgnoreCase(fields.back().name, "x-real-ip");
}

bool IsCookie(const Field& field) {
  return field.name.size() == 6 && absl::EqualsIgnoreCase(field.name, "cookie");
}

}  // namespace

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

Routing RouteRequest(const RouteTable& table, const Peer& peer, const Head& request) {
  const Authority authority = SplitAuthority(request.authority);
  if (!IsValidAuthority(authority)) return LocalResponse(400, "the host is malformed");
  if (!IsValidTarget(request.target) || request.method == "CONNECT") {
    return LocalResponse(400, "the request target is malformed");
  }
  if (CameFromThisProxy(peer, request.fields)) {
    return LocalResponse(508, "an endpoint of the Service is the Ingress proxy itself");
  }
  absl::string_view host = absl::StripSuffix(authority.host, ".");
  std::string lower_case;
  if (std::any_of(host.begin(), host.end(), absl::ascii_isupper)) {
    host = lower_case = absl::AsciiStrToLower(host);
  }
  absl::string_view path = request.target.substr(0, request.target.find('?'));
  const absl::string_view query = request.target.substr(path.size());
  std::optional<std::string> normalized;
  bool dots = false;
  if (!IsNormalPath(path)) {
    normalized = NormalizePath(path, &dots);
    if (!normalized) return LocalResponse(400, "the path is malformed");
    path = *normalized;
  }

  const Route* const route = table.Find(host, path);
  if (route == nullptr) return LocalResponse(404, "no Ingress has a rule for this host and path");
  if (auto response = ApplyPolicy(table, *route->policy, peer, host, request)) return *response;
  if (route->backend->endpoints.empty()) {
    return LocalResponse(503, "the Service has no ready endpoint");
  }
  Routing routing{.route = route};
  if (!route->policy->rewrite_target.empty()) {
    routing.target = RewriteTarget(*route, path, query);
    if (LeavesItsDirectory(routing.target)) return LocalResponse(400, "the path is malformed");
  } else if (dots) {
    // The back end must not resolve the segments in another way than the route was chosen.
    routing.target = absl::StrCat(PercentEncode(path, kPlainInPath), query);
  }
  return routing;
}

absl::string_view ForwardedHead::Keep(absl::string_view text) {
  char* const start = text_.data() + used_;
  std::copy(text.begin(), text.end(), start);
  used_ += text.size();
  return {start, text.size()};
}

// HTTP/2 splits the Cookie field, and HTTP/1.1 needs it whole (RFC 9113, 8.2.3).
void ForwardedHead::JoinCookies(const Fields& fields) {
  const size_t start = used_;
  for (const Field& field : fields) {
    if (!IsCookie(field)) continue;
    if (used_ != start) Keep("; ");
    Keep(field.value);
  }
  if (used_ != start) head_.fields.push_back({"Cookie", {text_.data() + start, used_ - start}});
}

void ForwardedHead::Assign(const Head& request, const Peer& peer, absl::string_view target) {
  if (target.empty()) target = request.target;
  size_t size = request.method.size() + target.size() + request.authority.size() +
                request.upgrade.size() + peer.address.size();
  for (const Field& field : request.fields) size += field.name.size() + field.value.size();
  text_.resize(size);
  head_.method = Keep(request.method);
  head_.target = Keep(target);
  head_.authority = Keep(request.authority);
  head_.length = request.length;
  // Some servers require a length with POST, PUT and PATCH, and HTTP/2 clients send none.
  if (!request.has_body && absl::StartsWith(request.method, "P")) head_.length = 0;
  head_.has_body = request.has_body;
  head_.accepts_trailers = request.accepts_trailers;
  // After an upgrade to h2c, the client's requests would reach the back end without being routed.
  if (!request.has_body && !request.upgrade.empty() &&
      !absl::StrContains(absl::AsciiStrToLower(request.upgrade), "h2")) {
    head_.upgrade = Keep(request.upgrade);
  }
  for (const Field& field : request.fields) {
    if (IsCookie(field) || IsProxyField(field.name)) continue;
    head_.fields.push_back({Keep(field.name), Keep(field.value)});
  }
  JoinCookies(request.fields);
  const absl::string_view address = Keep(peer.address);
  absl::string_view port = SplitAuthority(head_.authority).port;
  if (port.empty()) port = peer.tls ? "443" : "80";
  head_.fields.insert(head_.fields.end(), {{"X-Forwarded-For", address},
                                           {"X-Forwarded-Host", head_.authority},
                                           {"X-Forwarded-Port", port},
                                           {"X-Forwarded-Proto", peer.tls ? "https" : "http"},
                                           {"X-Real-IP", address}});
}

}  // namespace skiff::network::ingress
