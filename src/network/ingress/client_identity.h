// Who has sent a request: the peer of the connection, or the client that a trusted proxy names.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <vector>

#include "absl/numeric/int128.h"
#include "base/ipv4.h"
#include "network/ingress/stream.h"

namespace skiff::network::ingress {

// An IPv6 address, or an IPv4 address in its mapped form (RFC 4291, 2.5.5.2).
using ClientIp = absl::uint128;

inline ClientIp MappedIpv4(uint32_t address) { return uint64_t{0xffff} << 32 | address; }
inline bool IsMappedIpv4(ClientIp ip) { return ip >> 32 == 0xffff; }
std::optional<ClientIp> ParseClientIp(absl::string_view text);

struct ClientRange {
  ClientIp base = 0;
  int length = 128;

  // Takes an address or a CIDR of either family. Host bits are ignored.
  static std::optional<ClientRange> Parse(absl::string_view text);
  bool Contains(ClientIp ip) const;
};
bool AnyRangeContains(const std::vector<ClientRange>& ranges, ClientIp ip);

// The texts refer to the peer and to the request.
struct Client {
  ClientIp ip = 0;
  absl::string_view address;
  bool https = false;
  bool behind_proxy = false;
  // What a trusted proxy says of the original request. Either may be empty.
  absl::string_view forwarded_host;
  absl::string_view forwarded_port;
};

// Behind trusted proxies, the client is the last address in X-Forwarded-For that is not theirs.
Client IdentifyClient(const std::vector<ClientRange>& trusted_proxies, const Peer& peer,
                      const Head& request);

// Both return the first such value, or the empty string. Field names have any case.
absl::string_view FieldValue(const Fields& fields, absl::string_view name);
absl::string_view CookieValue(const Fields& fields, absl::string_view name);
// Whether a back end may take the two names for the same field. CGI reads '_' as '-'.
bool IsSameFieldName(absl::string_view a, absl::string_view b);

}  // namespace skiff::network::ingress
