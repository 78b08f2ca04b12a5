#include "network/ingress/client_identity.h"

#include <arpa/inet.h>

#include <algorithm>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::network::ingress {
namespace {

constexpr int kMappedPrefixBits = 96;

// Some load balancers write "192.0.2.1:4711" and "[2001:db8::1]:4711".
absl::string_view WithoutClientPort(absl::string_view text) {
  if (absl::ConsumePrefix(&text, "[")) return text.substr(0, text.find(']'));
  return absl::c_count(text, ':') == 1 ? text.substr(0, text.find(':')) : text;
}

// Returns the items of all fields with that name, in their order.
std::vector<absl::string_view> ListItemsOf(const Fields& fields, absl::string_view name) {
  std::vector<absl::string_view> items;
  for (const Field& field : fields) {
    if (!absl::EqualsIgnoreCase(field.name, name)) continue;
    for (const absl::string_view item : absl::StrSplit(field.value, ',')) {
      items.push_back(absl::StripAsciiWhitespace(item));
    }
  }
  return items;
}

// A proxy that appends to the field leaves the client's own items in front of its value.
absl::string_view LastListItem(const Fields& fields, absl::string_view name) {
  const std::vector<absl::string_view> items = ListItemsOf(fields, name);
  return items.empty() ? absl::string_view() : items.back();
}

}  // namespace

std::optional<ClientIp> ParseClientIp(absl::string_view text) {
  if (const std::optional<uint32_t> ipv4 = ParseIpv4(text)) return MappedIpv4(*ipv4);
  in6_addr ipv6{};
  if (inet_pton(AF_INET6, std::string(text).c_str(), &ipv6) != 1) return std::nullopt;
  ClientIp ip = 0;
  for (const uint8_t byte : ipv6.s6_addr) ip = ip << 8 | byte;
  return ip;
}

std::optional<ClientRange> ClientRange::Parse(absl::string_view text) {
  const size_t slash = text.find('/');
  const std::optional<ClientIp> base = ParseClientIp(text.substr(0, slash));
  if (!base) return std::nullopt;
  if (slash == absl::string_view::npos) return ClientRange{*base};
  const int offset = absl::StrContains(text, ':') ? 0 : kMappedPrefixBits;
  int length = 0;
  if (!absl::SimpleAtoi(text.substr(slash + 1), &length) || length < 0 || length > 128 - offset) {
    return std::nullopt;
  }
  return ClientRange{*base, offset + length};
}

// As in nginx, ::/0 does not contain the IPv4 addresses.
bool ClientRange::Contains(ClientIp ip) const {
  return IsMappedIpv4(ip) == IsMappedIpv4(base) &&
         (length == 0 || (ip ^ base) >> (128 - length) == 0);
}

bool AnyRangeContains(const std::vector<ClientRange>& ranges, ClientIp ip) {
  return absl::c_any_of(ranges, [ip](const ClientRange& range) { return range.Contains(ip); });
}

Client IdentifyClient(const std::vector<ClientRange>& trusted_proxies, const Peer& peer,
                      const Head& request) {
  const auto is_trusted = [&](ClientIp ip) { return AnyRangeContains(trusted_proxies, ip); };
  Client client{peer.ip, peer.address, peer.tls};
  if (!is_trusted(client.ip)) return client;
  client.behind_proxy = true;
  std::vector<absl::string_view> hops = ListItemsOf(request.fields, "x-forwarded-for");
  for (; !hops.empty() && is_trusted(client.ip); hops.pop_back()) {
    const absl::string_view address = WithoutClientPort(hops.back());
    const std::optional<ClientIp> ip = ParseClientIp(address);
    if (!ip) break;
    client.ip = *ip;
    client.address = address;
  }
  const absl::string_view scheme = LastListItem(request.fields, "x-forwarded-proto");
  if (!scheme.empty()) {
    client.https = absl::EqualsIgnoreCase(scheme, "https") || absl::EqualsIgnoreCase(scheme, "wss");
  }
  client.forwarded_host = LastListItem(request.fields, "x-forwarded-host");
  const absl::string_view port = LastListItem(request.fields, "x-forwarded-port");
  if (port.size() <= 5 && absl::c_all_of(port, absl::ascii_isdigit)) client.forwarded_port = port;
  return client;
}

absl::string_view FieldValue(const Fields& fields, absl::string_view name) {
  for (const Field& field : fields) {
    if (absl::EqualsIgnoreCase(field.name, name)) return field.value;
  }
  return {};
}

absl::string_view CookieValue(const Fields& fields, absl::string_view name) {
  for (const Field& field : fields) {
    if (!absl::EqualsIgnoreCase(field.name, "cookie")) continue;
    for (absl::string_view cookie : absl::StrSplit(field.value, ';')) {
      cookie = absl::StripAsciiWhitespace(cookie);
      if (absl::ConsumePrefix(&cookie, name) && absl::ConsumePrefix(&cookie, "=")) return cookie;
    }
  }
  return {};
}

bool IsSameFieldName(absl::string_view a, absl::string_view b) {
  const auto plain = [](char c) { return c == '_' ? '-' : absl::ascii_tolower(c); };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [&](char x, char y) { return plain(x) == plain(y); });
}

}  // namespace skiff::network::ingress
