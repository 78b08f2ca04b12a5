#include "base/ip_address.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <cstring>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace skiff {

const char* FamilyName(IpFamily family) { return family == IpFamily::kIpv4 ? "IPv4" : "IPv6"; }

int SocketFamily(IpFamily family) { return family == IpFamily::kIpv4 ? AF_INET : AF_INET6; }

Ip::Ip(IpFamily family, absl::uint128 value) : family_(family) {
  for (int word = 3; word >= (is_v6() ? 0 : 3); --word, value >>= 32) {
    words_[word] = static_cast<uint32_t>(value);
  }
}

std::optional<Ip> Ip::Parse(absl::string_view text) {
  if (text.find('\0') != absl::string_view::npos) return std::nullopt;
  const bool v6 = text.find(':') != absl::string_view::npos;
  char bytes[sizeof(in6_addr)];
  if (inet_pton(v6 ? AF_INET6 : AF_INET, std::string(text).c_str(), bytes) != 1) {
    return std::nullopt;
  }
  return FromBytes({bytes, v6 ? sizeof(in6_addr) : sizeof(in_addr)});
}

Ip Ip::FromBytes(absl::string_view bytes) {
  Ip out;
  if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) return out;
  if (bytes.size() == sizeof(in6_addr)) out.family_ = IpFamily::kIpv6;
  std::memcpy(&out.words_[out.is_v6() ? 0 : 3], bytes.data(), bytes.size());
  for (uint32_t& word : out.words_) word = ntohl(word);
  return out;
}

absl::uint128 Ip::value() const {
  return absl::MakeUint128(uint64_t{words_[0]} << 32 | words_[1],
                           uint64_t{words_[2]} << 32 | words_[3]);
}

bool Ip::IsLoopback() const { return IpPrefix::Loopback(family_).Contains(*this); }

std::string Ip::Bytes() const {
  std::string bytes;
  for (size_t word = is_v6() ? 0 : 3; word < words_.size(); ++word) {
    const uint32_t big = htonl(words_[word]);
    bytes.append(reinterpret_cast<const char*>(&big), sizeof big);
  }
  return bytes;
}

std::string Ip::ToString() const {
  char text[INET6_ADDRSTRLEN] = "";
  inet_ntop(SocketFamily(family_), Bytes().data(), text, sizeof text);
  return text;
}

std::string Ip::WithPort(uint16_t port) const {
  return is_v6() ? absl::StrCat("[", ToString(), "]:", port) : absl::StrCat(ToString(), ":", port);
}

unsigned Ip::ToSocketAddress(uint16_t port, sockaddr_storage* out) const {
  if (!is_v6()) {
    const sockaddr_in name{AF_INET, htons(port), {htonl(v4())}, {}};
    std::memcpy(out, &name, sizeof name);
    return sizeof name;
  }
  sockaddr_in6 name{};
  name.sin6_family = AF_INET6;
  name.sin6_port = htons(port);
  Bytes().copy(reinterpret_cast<char*>(&name.sin6_addr), sizeof name.sin6_addr);
  std::memcpy(out, &name, sizeof name);
  return sizeof name;
}

IpPrefix::IpPrefix(const Ip& address, int prefix_length) : base(address), length(prefix_length) {
  base = Ip(family(), address.value() & mask().value());
}

IpPrefix IpPrefix::Loopback(IpFamily family) {
  return family == IpFamily::kIpv4 ? IpPrefix(kLoopbackSubnet) : Of(Ip(family, 1));
}

absl::StatusOr<IpPrefix> IpPrefix::Parse(absl::string_view text) {
  if (text.find(':') == absl::string_view::npos) {
    SKIFF_ASSIGN_OR_RETURN(const Subnet subnet, Subnet::Parse(text));
    return IpPrefix(subnet);
  }
  const size_t slash = text.find('/');
  const std::optional<Ip> address = Ip::Parse(text.substr(0, slash));
  int bits = 0;
  if (!address || slash == absl::string_view::npos ||
      !absl::SimpleAtoi(text.substr(slash + 1), &bits) || bits < 0 ||
      bits > AddressBits(address->family())) {
    return absl::InvalidArgumentError(absl::StrCat(
        "subnet \"", text, "\": want an IPv6 ADDRESS/LENGTH, such as fd00:10:244::/64"));
  }
  const IpPrefix prefix(*address, bits);
  if (prefix.base != *address) {
    return absl::InvalidArgumentError(absl::StrCat(
        "subnet \"", text, "\": the address has bits beyond the length: want ", prefix.ToString()));
  }
  return prefix;
}

absl::StatusOr<std::vector<IpPrefix>> IpPrefix::ParseList(absl::string_view text) {
  std::vector<IpPrefix> prefixes;
  for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    SKIFF_ASSIGN_OR_RETURN(prefixes.emplace_back(), Parse(part));
  }
  return prefixes;
}

std::string IpPrefix::FormatList(const std::vector<IpPrefix>& prefixes) {
  std::string text;
  for (const IpPrefix& prefix : prefixes) {
    absl::StrAppend(&text, text.empty() ? "" : ",", prefix.ToString());
  }
  return text;
}

Ip IpPrefix::mask() const {
  if (length == 0) return Ip::Any(family());
  return {family(), absl::Uint128Max() << (AddressBits(family()) - length)};
}

bool IpPrefix::Contains(const Ip& address) const {
  return address.family() == family() && (address.value() & mask().value()) == base.value();
}

std::string IpPrefix::ToString() const { return absl::StrCat(base.ToString(), "/", length); }

}  // namespace skiff
