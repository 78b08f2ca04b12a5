#include "apiserver/http/proxy_message.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/percent_encode.h"
#include "http/websocket.h"

namespace skiff::apiserver::http {
namespace {

// Of one connection (RFC 9110, 7.6.1).
constexpr absl::string_view kOfConnection[] = {"connection",
                                               "keep-alive",
                                               "proxy-authenticate",
                                               "proxy-authorization",
                                               "proxy-connection",
                                               "te",
                                               "trailer",
                                               "transfer-encoding",
                                               "upgrade"};
// What a client shows to us to be let in, or says itself, is not for others; the body's length is
// counted anew.
constexpr absl::string_view kForUs[] = {"authorization", "host", "content-length", "expect"};
// What servers believe only us: who asks, and from where.
constexpr absl::string_view kFromUs[] = {"impersonate-", "x-remote-", "x-forwarded-", "x-real-ip",
                                         "forwarded"};
constexpr absl::string_view kSocketProtocols = "sec-websocket-protocol";

// Those that a Connection header names go no further either.
std::set<std::string> NamedBy(absl::string_view connection) {
  std::set<std::string> out;
  for (const absl::string_view name : absl::StrSplit(connection, ',', absl::SkipWhitespace())) {
    out.insert(absl::AsciiStrToLower(absl::StripAsciiWhitespace(name)));
  }
  return out;
}

// Whether it goes no further. Many servers take "_" for "-" (RFC 3875, 4.1.18).
bool EndsHere(absl::string_view header) {
  const std::string name = absl::StrReplaceAll(header, {{"_", "-"}});
  return absl::c_linear_search(kOfConnection, name) || absl::c_linear_search(kForUs, name) ||
         absl::c_any_of(kFromUs,
                        [&name](absl::string_view start) { return absl::StartsWith(name, start); });
}

// What would end a line, and begin another one in its place.
bool IsOneLine(absl::string_view text) {
  return text.find_first_of(absl::string_view("\r\n\0", 3)) == absl::string_view::npos;
}

std::string EscapedQuery(absl::string_view query) {
  std::string out;
  for (const char c : query) {
    if (absl::ascii_isgraph(c)) {
      out.push_back(c);
    } else {
      absl::StrAppend(&out, "%", absl::Hex(static_cast<unsigned char>(c), absl::kZeroPad2));
    }
  }
  return out;
}

}  // namespace

std::string ReturnedLocation(const std::string& location, absl::string_view client_host,
                             const ProxyRoute& route) {
  absl::string_view path = location;
  absl::string_view scheme;
  for (const absl::string_view known : {"http:", "https:"}) {
    if (absl::ConsumePrefix(&path, known)) scheme = known;
  }
  absl::string_view host;
  if (absl::ConsumePrefix(&path, "//")) {
    host = path.substr(0, path.find_first_of("/?#"));
    path.remove_prefix(host.size());
    if (host != route.host && host != client_host) return location;
    if (path.empty() || path[0] != '/') return location;
  }
  if (path.empty() || path[0] != '/') return location;
  const std::string prefix = EscapedPath(route.prefix);
  const bool there = absl::StartsWith(path, prefix);
  // The client's own host is right for the client.
  const std::string origin =
      host.empty() || host != client_host ? "" : absl::StrCat(scheme, "//", host);
  return absl::StrCat(origin, there ? "" : prefix, path);
}

std::string EscapedPath(absl::string_view path) { return PercentEncode(path, "-_.~$&+,/:;=@"); }

bool IsSentInChunks(const Request& request) {
  uint64_t length = 0;
  return !request.whole && !absl::SimpleAtoi(request.Header("content-length"), &length);
}

std::string ForwardedHead(const Request& request, const ProxyRoute& route, bool upgrades) {
  std::string out = absl::StrCat(request.method, " ", EscapedPath(route.path));
  if (!request.raw_query.empty()) absl::StrAppend(&out, "?", EscapedQuery(request.raw_query));
  absl::StrAppend(&out, " HTTP/1.1\r\n");
  const auto add = [&out](absl::string_view name, absl::string_view value) {
    if (IsOneLine(value)) absl::StrAppend(&out, name, ": ", value, "\r\n");
  };
  add("Host", request.Header("host"));
  const std::set<std::string> named = NamedBy(request.Header("connection"));
  for (const auto& [name, value] : request.headers) {
    if (EndsHere(name) || named.contains(name)) continue;
    const std::string kept = name == kSocketProtocols ? WithoutToken(value) : value;
    if (!kept.empty() || value.empty()) add(name, kept);
  }
  for (const auto& [name, value] : route.told) add(name, value);
  if (!route.client.empty()) add("X-Forwarded-For", route.client);
  add("X-Forwarded-Uri", EscapedPath(absl::StrCat(route.prefix, route.path)));
  if (IsSentInChunks(request)) {
    add("Transfer-Encoding", "chunked");
  } else if (!request.whole) {
    add("Content-Length", request.Header("content-length"));
  } else if (!request.body.empty() || !request.Header("content-length").empty()) {
    add("Content-Length", absl::StrCat(request.body.size()));
  }
  if (upgrades) add("Upgrade", request.Header("upgrade"));
  absl::StrAppend(&out, "Connection: ", upgrades ? "Upgrade" : "close", "\r\n\r\n");
  return out;
}

// What a pod lets other origins do is not for them to do here, with the client's rights.
constexpr absl::string_view kOfOtherOrigins[] = {
    "access-control-allow-credentials", "access-control-allow-headers",
    "access-control-allow-methods", "access-control-allow-origin"};

Headers ReturnedHeaders(const Headers& headers, const Request& request, const ProxyRoute& route) {
  std::set<std::string> named;
  for (const auto& [name, value] : headers) {
    if (absl::EqualsIgnoreCase(name, "connection")) named.merge(NamedBy(value));
  }
  Headers out;
  for (const auto& [name, value] : headers) {
    const std::string lower = absl::AsciiStrToLower(name);
    if (absl::c_linear_search(kOfConnection, lower) || lower == "content-length" ||
        named.contains(lower) ||
        (!route.prefix.empty() && absl::c_linear_search(kOfOtherOrigins, lower))) {
      continue;
    }
    out.emplace_back(
        name, lower == "location" ? ReturnedLocation(value, request.Header("host"), route) : value);
  }
  return out;
}

}  // namespace skiff::apiserver::http
